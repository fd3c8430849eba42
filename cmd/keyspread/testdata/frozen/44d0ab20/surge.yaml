name: surge
workload: {users: {count: 1000}, tenants: {count: 10}, rate: 100/s, duration: 1m, topKeyRate: 40/s, topTenantRate: 60/s}
consumers: {service: {rate: 100/s}}
