name: profile
workload: {duration: 2s, rate: 100/s, arrivals: poisson, profile: keys.csv}
consumers: {service: {rate: 500/s}}
