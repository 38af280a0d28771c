package dev.mosey.policy.doctor;

import dev.mosey.policy.doctor.Finding.Check;
import dev.mosey.policy.doctor.NodeFacts.PathState;
import dev.mosey.protocol.job.DirectoryOrigin.Verdict;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Checks that nodes have the same accounts and shared directories. */
final class SharingChecks {
  private SharingChecks() {}

  static void users(List<NodeSurvey> answered, List<Finding> findings) {
    List<NodeSurvey> nodes =
        answered.stream().filter(node -> node.facts().accounts() != null).toList();
    boolean usesPam = nodes.stream().anyMatch(node -> node.facts().accounts().hasPamFile());
    Set<String> users = new TreeSet<>();
    for (NodeSurvey node : nodes) {
      NodeFacts.Accounts accounts = node.facts().accounts();
      users.addAll(accounts.uids().keySet());
      if (!accounts.failedLookups().isEmpty()) {
        findings.add(
            Check.USERS.unchecked(
                node.name(),
                "cannot look up " + String.join(", ", accounts.failedLookups()),
                "check the directory service with 'getent passwd "
                    + accounts.failedLookups().getFirst()
                    + "'"));
      }
      if (!node.isHost()) {
        continue;
      }
      for (String user : accounts.missing()) {
        String uidOption =
            referenceFor(user, nodes).map(other -> "-u " + uid(other, user) + " ").orElse("");
        findings.add(
            Check.USERS.warning(
                node.name(),
                user + " has no account, and so cannot run jobs there",
                "run 'sudo useradd -m " + uidOption + user + "'"));
      }
      if (!accounts.hasPamFile()) {
        findings.add(
            Check.USERS
                .warning(
                    node.name(),
                    "/etc/pam.d/mosey is missing, so expired accounts can run jobs and limits.d is"
                        + " ignored",
                    "run 'sudo /opt/mosey/libexec/setup install' (for the package: /usr/lib/mosey)")
                .errorIf(usesPam));
      }
    }
    users.forEach(user -> userIds(user, nodes, findings));
  }

  private static Long uid(NodeSurvey node, String user) {
    return node.facts().accounts().uids().get(user);
  }

  /** Returns the first node that has the user's most common UID. */
  private static Optional<NodeSurvey> referenceFor(String user, List<NodeSurvey> nodes) {
    List<NodeSurvey> owners = nodes.stream().filter(node -> uid(node, user) != null).toList();
    Map<Long, Long> counts =
        owners.stream()
            .collect(Collectors.groupingBy(node -> uid(node, user), Collectors.counting()));
    return owners.stream().max(Comparator.comparing(node -> counts.get(uid(node, user))));
  }

  /** Users are identified by name, so UIDs matter only for live migration and network mounts. */
  private static void userIds(String user, List<NodeSurvey> nodes, List<Finding> findings) {
    NodeSurvey reference = referenceFor(user, nodes).orElseThrow();
    Long expectedUid = uid(reference, user);
    for (NodeSurvey node : nodes) {
      Long uid = uid(node, user);
      if (uid == null || uid.equals(expectedUid)) {
        continue;
      }
      boolean sharesFiles = mountsPathOf(node, reference) || mountsPathOf(reference, node);
      if (sharesFiles || MachineChecks.migratesLive(node)) {
        findings.add(
            Check.USERS
                .warning(
                    node.name(),
                    "%s has UID %d, but %d on %s, so %s"
                        .formatted(
                            user,
                            uid,
                            expectedUid,
                            reference.name(),
                            sharesFiles
                                ? "shared files may have the wrong owner"
                                : "this user's live jobs cannot migrate between them"),
                    "run 'sudo usermod -u %d %s', after renumbering any account with that UID"
                        .formatted(expectedUid, user))
                .errorIf(sharesFiles));
      }
    }
  }

  private static boolean mountsPathOf(NodeSurvey client, NodeSurvey other) {
    return client.facts().networkPaths().entrySet().stream()
        .anyMatch(path ->
            path.getValue() == PathState.MOUNTED
                && other.facts().networkPaths().get(path.getKey()) != PathState.ABSENT);
  }

  static void networkPaths(List<NodeSurvey> nodes, List<Finding> findings) {
    for (NodeSurvey node : nodes) {
      for (String path : node.facts().networkPaths().keySet()) {
        PathState state = node.facts().networkPaths().get(path);
        if (state == PathState.UNRESPONSIVE) {
          findings.add(
              Check.DIRECTORIES.error(
                  node.name(),
                  "the file system at " + path + " is not responding",
                  "check its server, then mount it again"));
        } else if (state == PathState.ABSENT && node.isHost()) {
          findings.add(
              Check.DIRECTORIES.warning(
                  node.name(),
                  path + " is missing or empty, but other nodes mount a network file system there",
                  mountFix(path)));
        }
      }
    }
  }

  static void directory(
      Diagnosis.Directory directory, List<NodeSurvey> nodes, List<Finding> findings) {
    String path = directory.path();
    for (NodeSurvey node : nodes.stream().filter(NodeSurvey::isHost).toList()) {
      switch (directory.verdicts().getOrDefault(node.name(), Verdict.UNKNOWN)) {
        case SAME -> {}
        case DIFFERENT ->
            findings.add(
                Check.DIRECTORIES.error(
                    node.name(),
                    path + " is not the same directory as on " + directory.origin(),
                    mountFix(path)));
        case MISSING ->
            findings.add(
                Check.DIRECTORIES.error(
                    node.name(), path + " is missing, or you cannot enter it", mountFix(path)));
        case READ_ONLY, OLD_VERSION, UNKNOWN ->
            findings.add(
                Check.DIRECTORIES.unchecked(
                    node.name(),
                    "cannot tell whether " + path + " is shared with " + directory.origin(),
                    "repeat the check as a user who can write to it on both nodes"));
      }
    }
  }

  private static String mountFix(String path) {
    return "mount it there, or submit with '--files " + path + "'";
  }
}
