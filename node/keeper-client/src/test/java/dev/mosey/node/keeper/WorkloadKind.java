package dev.mosey.node.keeper;

/**
 * Test workloads, from the easiest to kill to the hardest. Each exits within a few minutes, so that
 * a broken keeper cannot leave processes forking forever.
 */
enum WorkloadKind {
  PLAIN("exec sleep 300", 1),
  SETSID_CHILD("setsid sleep 300 & sleep 300", 3),
  DOUBLE_FORKED_DAEMON("(setsid sh -c 'setsid sleep 300 & exit' &); sleep 300", 3),
  FORKING_FOREVER(
      "I=0 T=300; while [ $I -lt 5000 ]; do I=$((I+1)); [ $I -le 6 ] || T=0.5;"
          + " sleep $T & setsid sleep $T & sleep 0.02; done",
      12),
  /** A chain of short-lived processes, each detached from its parent. */
  FORK_CHAIN(
      "export I=0 NEXT='sleep 0.01; I=$((I+1)); [ $I -lt 6000 ] && setsid sh -c \"$NEXT\" & exit';"
          + " sh -c \"$NEXT\"; sleep 300",
      3);

  private final String script;
  private final int processCount;

  WorkloadKind(String script, int processCount) {
    this.script = script;
    this.processCount = processCount;
  }

  WorkloadSpec.Builder spec(String testMarker) {
    return KeeperTestSupport.shell(script, marker(testMarker));
  }

  String marker(String testMarker) {
    return testMarker + "." + name();
  }

  /** Waits until the workload has started the expected number of processes. */
  void awaitAllProcesses(String testMarker) {
    KeeperTestSupport.awaitProcesses(marker(testMarker), processCount);
  }
}
