package io.github.keyspread;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.config.ConfigException;

/** Calls the partitioner without a broker, for the tests in java_test.go. */
class Driver {
  private static final String TOPIC = "orders";
  private static final int ACK_LAG = 50;

  private record Sent(long time, Cluster cluster, byte[] key, byte[] value, boolean acked, long skew) {}

  private static long now;

  /** The arguments are "load" and values of keyspread.plan, or "replay", a seed, a thread count and properties. */
  public static void main(String[] args) throws Exception {
    if (args[0].equals("load")) {
      List.of(args).subList(1, args.length).forEach(Driver::load);
      return;
    }
    var properties = new HashMap<String, String>();
    for (String property : List.of(args).subList(3, args.length)) {
      properties.put(property.split("=")[0], property.split("=")[1]);
    }
    var partitioner = new PlanPartitioner(Long.parseUnsignedLong(args[1]), () -> now);
    partitioner.configure(properties);
    replay(partitioner, read(), Integer.parseInt(args[2]));
  }

  private static void load(String plan) {
    try {
      new PlanPartitioner().configure(
          Map.of("keyspread.plan", plan, "interceptor.classes", List.of(PlanInterceptor.class)));
      System.out.println("accepted");
    } catch (ConfigException e) {
      System.out.println(e.getMessage().replace('\n', ' '));
    }
  }

  /** Writes the partition of each record, and then the number of bytes that one thread allocated in the second half. */
  private static void replay(PlanPartitioner partitioner, List<Sent> records, int threads) throws Exception {
    var memory = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    var out = ByteBuffer.allocate(4 * (records.size() + 1));
    var ends = new long[1000];
    IntConsumer step = i -> {
      Sent r = records.get(i);
      now = r.time;
      if (r.acked) {
        int partition = out.getInt(4 * (i - ACK_LAG));
        ends[partition]++;
        partitioner.acknowledge(TOPIC, partition, ends[partition] + r.skew);
      }
      out.putInt(4 * i, partition(partitioner, r, i));
    };
    var next = new AtomicInteger();
    while (next.get() < 2 * ACK_LAG) { // One thread sends these, so that their acknowledgements come in order.
      step.accept(next.getAndIncrement());
    }
    Runnable send = () -> {
      long allocated = 0;
      for (int i = next.getAndIncrement(); i < records.size(); i = next.getAndIncrement()) {
        if (i == records.size() / 2) {
          allocated = memory.getCurrentThreadAllocatedBytes();
        }
        step.accept(i);
      }
      out.putInt(4 * records.size(), (int) (memory.getCurrentThreadAllocatedBytes() - allocated));
    };
    var running = new ArrayList<Thread>();
    for (int i = 0; i < threads; i++) {
      running.add(new Thread(send));
    }
    running.forEach(Thread::start);
    for (Thread thread : running) {
      thread.join();
    }
    Files.write(Path.of("partitions.bin"), out.array());
  }

  /** Makes the calls of a client before 4.0, which are a superset of those of later clients. */
  private static int partition(PlanPartitioner partitioner, Sent r, int i) {
    int partition = partitioner.partition(TOPIC, null, r.key, null, r.value, r.cluster);
    if (i % 7 == 0) { // The record starts a batch.
      partitioner.onNewBatch(TOPIC, r.cluster, partition);
      partition = partitioner.partition(TOPIC, null, r.key, null, r.value, r.cluster);
    }
    if (i % 11 == 0) { // Another record has an explicit partition, and starts a batch.
      partitioner.onNewBatch(TOPIC, r.cluster, partition + 1);
    }
    return partition;
  }

  private static List<Sent> read() throws Exception {
    var in = ByteBuffer.wrap(Files.readAllBytes(Path.of("records.bin")));
    var clusters = new HashMap<Integer, Cluster>();
    var values = new HashMap<Integer, byte[]>();
    var records = new ArrayList<Sent>();
    while (in.hasRemaining()) {
      long time = in.getLong();
      Cluster cluster = clusters.computeIfAbsent(in.getInt(), Driver::cluster);
      byte[] value = values.computeIfAbsent(in.getInt(), byte[]::new);
      int length = in.getInt();
      byte[] key = length < 0 ? null : new byte[length];
      if (key != null) {
        in.get(key);
      }
      records.add(new Sent(time, cluster, key, value, in.get() != 0, in.getLong()));
    }
    return records;
  }

  /** Partition 1 has no leader. */
  private static Cluster cluster(int count) {
    var broker = new Node(1, "localhost", 9092);
    var partitions = new ArrayList<PartitionInfo>();
    for (int i = 0; i < count; i++) {
      partitions.add(new PartitionInfo(TOPIC, i, i == 1 ? null : broker, new Node[] {broker}, new Node[] {broker}));
    }
    return new Cluster("test", List.of(broker), partitions, Set.of(), Set.of());
  }
}
