package dev.mosey.tools.mon;

import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Sample API responses for the monitor tests. */
final class MonSamples {
  static final Instant SNAPSHOT_TIME = Instant.parse("2030-01-01T12:00:00Z");

  /** The rendering time, shortly after the snapshot was taken. */
  static final Instant NOW = SNAPSHOT_TIME.plusMillis(500);

  private MonSamples() {}

  static JsonValue json(String text) {
    return JsonText.parse(text.replace('\'', '"'));
  }

  static List<JsonValue> list(String... texts) {
    return java.util.Arrays.stream(texts).map(MonSamples::json).toList();
  }

  static JsonValue node(String name, double load, double speed, int running, int usedMb) {
    return json(
        """
        {'name':'%s','state':'up','mode':'open','load':%s,'speed':%s,'cores':2,'slots':4,
        'running':%d,'waiting':%d,'memory_total_mb':8192,'memory_free_mb':%d,'swap_total_mb':1024,
        'swap_free_mb':768,'pressure':{'cpu':12.5,'memory':25.0,'io':0.4},'age_seconds':0.3,
        'address':'10.0.0.1:17355','http':'http://10.0.0.1:7626'}\
        """
            .formatted(name, load, speed, running, running / 2, 8192 - usedMb));
  }

  static JsonValue task(String id, String state, String host, int moves) {
    return json(
        """
        {'id':'%s','job':'%s','state':'%s','host':%s,'home':'alpha','user':'ann','priority':50,
        'command':['crunch','--all','of it'],'resources':{'cores':1.0,'memory_mb':200},
        'submitted':'2030-01-01T11:58:00Z','started':'2030-01-01T11:58:20Z','incarnation':1,
        'cpu_seconds':95.0,'rss_bytes':52428800,'move':'checkpoint','lease_seconds':30,
        'moves':[%s]}\
        """
            .formatted(
                id,
                id,
                state,
                host == null ? "null" : "'" + host + "'",
                String.join(",", java.util.Collections.nCopies(moves, "{}"))));
  }

  static JsonValue pendingJob(String id) {
    return json(
        """
        {'id':'%s','state':'waiting','home':'alpha','priority':50,'command':['later'],
        'submitted':'2030-01-01T11:59:00Z','tasks':{'waiting':3,'running':1},
        'reason':'no node has room'}\
        """
            .formatted(id));
  }

  static final JsonValue MOVE =
      json(
          """
          {'id':'alpha.1','from':'alpha','to':'beta','at':'2030-01-01T11:59:48Z',
          'pause_seconds':0.0126,'reason':'balance','outcome':'moved'}\
          """);

  /** Returns three nodes: one loaded, one blocked with a frozen task, and one unreachable. */
  static ClusterSnapshot threeNodes() {
    JsonValue blockedNode =
        json(
            node("beta", 0.5, 1.3, 1, 7800)
                .toString()
                .replace("\"mode\":\"open\"", "\"mode\":\"blocked\""));
    JsonValue unreachableNode =
        json("{'name':'gamma','state':'away','away':'2030-01-01T11:30:00Z','age_seconds':1800}");
    return new ClusterSnapshot(
        SNAPSHOT_TIME,
        "alpha",
        List.of(node("alpha", 2.25, 1, 4, 2048), blockedNode, unreachableNode),
        List.of(
            task("alpha.1", "running", "beta", 1),
            task("alpha.2", "running", "alpha", 0),
            task("alpha.3.7", "frozen", "beta", 0)),
        List.of(pendingJob("alpha.4")),
        List.of(MOVE),
        List.of());
  }

  /** Returns a cluster with one running task on each node. */
  static ClusterSnapshot fleet(int count) {
    List<JsonValue> nodes = new ArrayList<>();
    List<JsonValue> tasks = new ArrayList<>();
    for (int i = 1; i <= count; i++) {
      String name = "n%03d".formatted(i);
      nodes.add(node(name, i % 7 * 0.35, 1 + i % 3 * 0.5, i % 5, 1000 + i % 11 * 600));
      tasks.add(task("n001." + i, "running", name, 0));
    }
    return new ClusterSnapshot(
        SNAPSHOT_TIME, "n001", nodes, tasks, List.of(), List.of(MOVE), List.of());
  }
}
