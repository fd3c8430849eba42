package io.github.keyspread;

import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonParseException;
import com.google.gson.JsonPrimitive;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * A value in a plan file, with its path for error messages. It follows Go's encoding/json, so that both languages
 * accept the same files: names ignore case, a missing or null value is zero, and no type is converted to another.
 */
final class Field {
  private final String path;
  private final JsonElement value;

  Field(String path, JsonElement value) {
    this.path = path;
    this.value = value;
  }

  /** Throws a JsonParseException that names this field, unless the condition holds. */
  void require(boolean condition, String problem) {
    if (!condition) {
      throw new JsonParseException(path.isEmpty() ? problem : path + ": " + problem);
    }
  }

  boolean isSet() {
    return !value.isJsonNull();
  }

  boolean isObject() {
    return value.isJsonObject();
  }

  Field get(String name) {
    JsonElement found = JsonNull.INSTANCE;
    for (Map.Entry<String, JsonElement> member : members()) {
      if (member.getKey().equalsIgnoreCase(name)) {
        found = member.getValue();
      }
    }
    return new Field(path.isEmpty() ? name : path + "." + name, found);
  }

  void allowOnly(String... names) {
    for (Map.Entry<String, JsonElement> member : members()) {
      require(Arrays.stream(names).anyMatch(member.getKey()::equalsIgnoreCase),
          "unknown field \"" + member.getKey() + "\": want one of " + String.join(", ", names));
    }
  }

  private Iterable<Map.Entry<String, JsonElement>> members() {
    require(!isSet() || value.isJsonObject(), "want an object");
    return isSet() ? value.getAsJsonObject().entrySet() : new ArrayList<>();
  }

  /** Returns the values of an object whose names are data. */
  List<Field> values() {
    List<Field> values = new ArrayList<>();
    for (Map.Entry<String, JsonElement> member : members()) {
      values.add(new Field(path + "[\"" + member.getKey() + "\"]", member.getValue()));
    }
    return values;
  }

  List<Field> items() {
    List<Field> items = new ArrayList<>();
    if (isSet()) {
      require(value.isJsonArray(), "want a list");
      for (JsonElement item : value.getAsJsonArray()) {
        items.add(new Field(path + "[" + items.size() + "]", item));
      }
    }
    return items;
  }

  String string() {
    return isSet() ? primitive(JsonPrimitive::isString, "a string").getAsString() : "";
  }

  boolean bool() {
    return isSet() && primitive(JsonPrimitive::isBoolean, "true or false").getAsBoolean();
  }

  double number() {
    return isSet() ? primitive(JsonPrimitive::isNumber, "a number").getAsDouble() : 0;
  }

  long integer() {
    Predicate<JsonPrimitive> isWhole = p -> p.isNumber() && p.getAsString().matches("-?\\d{1,18}");
    return isSet() ? primitive(isWhole, "a whole number").getAsLong() : 0;
  }

  private JsonPrimitive primitive(Predicate<JsonPrimitive> hasType, String type) {
    require(value.isJsonPrimitive() && hasType.test(value.getAsJsonPrimitive()), value + " is not " + type);
    return value.getAsJsonPrimitive();
  }
}
