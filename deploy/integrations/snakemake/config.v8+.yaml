# Mosey profile for Snakemake 8 and later, which reads this file instead of config.yaml. It passes
# the same three commands to the cluster-generic executor, which you must install:
#   pip install snakemake-executor-plugin-cluster-generic
executor: cluster-generic
cluster-generic-submit-cmd: "mosq submit -o quiet --name {rule} --cores {threads} --memory {resources.mem_mb}M --move never --node-loss fail"
cluster-generic-status-cmd: "status"
cluster-generic-cancel-cmd: "cancel"
default-resources: [mem_mb=200, disk_mb=1000]
jobs: 100
max-status-checks-per-second: 10
latency-wait: 10
