# Mosey profile for Snakemake 7; later versions use config.v8+.yaml. Run
# 'snakemake --profile DIRECTORY' with the directory of this file. See docs/users/recipes.md.
#
# The workflow's files must be available at the same path on every node. If a node is lost, Mosey
# fails its jobs instead of restarting them, because only Snakemake knows which output files are
# incomplete. Snakemake then reruns them up to --retries times.
cluster: "mosq submit -o quiet --name {rule} --cores {threads} --memory {resources.mem_mb}M --move never --node-loss fail"
cluster-status: "status"
cluster-cancel: "cancel"
# Resources for rules that specify none. With Snakemake's own default of 1 GB per job, few jobs
# would fit on a node.
default-resources: [mem_mb=200, disk_mb=1000]
jobs: 100
max-status-checks-per-second: 10
latency-wait: 10
