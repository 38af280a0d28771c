package dev.mosey.policy.doctor;

import dev.mosey.policy.doctor.Finding.Check;
import dev.mosey.policy.doctor.NodeFacts.FailedConnection;
import dev.mosey.policy.platform.Firewall;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.NodeAddress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;

/** Checks that nodes reach each other, and agree on the time and the version. */
final class NetworkChecks {
  private static final long CLOCK_WARNING_MILLIS = 2_000;
  private static final long CLOCK_ERROR_MILLIS = 60_000;
  private static final String UPGRADE =
      "run 'moskey upgrade' on a machine with the newest version, with sudo for a system service";

  private NetworkChecks() {}

  static void contact(List<NodeSurvey> surveys, List<Finding> findings) {
    for (NodeSurvey node : surveys) {
      switch (node.contact()) {
        case ANSWERED -> {}
        case TOO_OLD ->
            findings.add(
                Check.VERSIONS.unchecked(
                    node.name(), "this version of Mosey is too old to be checked", UPGRADE));
        case NO_ANSWER ->
            findings.add(
                Check.NODES.error(
                    node.name(),
                    "the node is a member, but did not answer",
                    "run 'mosctl doctor' on that machine, and read the node's log"));
        case OTHER_KEY ->
            findings.add(
                Check.NODES.error(
                    node.name(),
                    "the node has another cluster key; one side has missed a key rotation",
                    JoinReasons.otherKeyAdvice()));
        case UNREACHABLE -> findings.add(unreachable(node.name(), surveys));
      }
    }
  }

  private static Finding unreachable(String name, List<NodeSurvey> surveys) {
    return acceptsConnections(name, surveys)
        ? Check.NODES.error(
            name,
            "a daemon listens at the node's address, but it is not in a cluster with "
                + surveys.getFirst().name(),
            "open any blocked port, and read the logs of both nodes")
        : Check.NODES.error(
            name,
            "the node is unreachable: it is off, offline or behind a firewall",
            "run 'mosctl doctor' on that machine, and open its cluster port; if it is gone for"
                + " good, run 'mosctl forget "
                + name
                + "'");
  }

  private static boolean acceptsConnections(String name, List<NodeSurvey> surveys) {
    return surveys.stream()
        .anyMatch(
            source -> source.facts() != null && source.facts().connectedNodes().contains(name));
  }

  static void ports(List<NodeSurvey> surveys, List<String> joinProblems, List<Finding> findings) {
    Map<FailedConnection, List<String>> sources = new LinkedHashMap<>();
    List<NodeSurvey> answered = surveys.stream().filter(node -> node.facts() != null).toList();
    for (NodeSurvey source : answered) {
      for (FailedConnection failure : source.facts().failedConnections()) {
        sources.computeIfAbsent(failure, _ -> new ArrayList<>()).add(source.name());
      }
    }
    // The membership's observations are older, so a fresh probe of the same address replaces them.
    List<String> otherProblems =
        joinProblems.stream()
            .filter(problem ->
                sources.keySet().stream().noneMatch(failure -> problem.contains(failure.address())))
            .toList();
    // A node that accepts no connection at all is already reported as unreachable.
    surveys.stream()
        .filter(node -> node.contact() == NodeSurvey.Contact.UNREACHABLE)
        .filter(node -> !acceptsConnections(node.name(), surveys))
        .forEach(node -> sources.keySet().removeIf(failure -> failure.node().equals(node.name())));
    sources.forEach((failure, names) -> findings.add(blockedPort(failure, names, answered)));
    for (String problem : otherProblems) {
      findings.add(
          Check.NODES
              .error(
                  surveys.getFirst().name(),
                  problem,
                  "run 'mosctl doctor' on the other machine, and read that node's log")
              .withEmbeddedFix());
    }
  }

  private static Finding blockedPort(
      FailedConnection failure, List<String> sources, List<NodeSurvey> answered) {
    // Without names and addresses, the same firewall on many machines yields a single finding.
    boolean blocksAll =
        answered.stream()
            .map(NodeSurvey::name)
            .allMatch(name -> name.equals(failure.node()) || sources.contains(name));
    Firewall firewall =
        answered.stream()
            .filter(node -> node.name().equals(failure.node()))
            .map(node -> node.facts().system())
            .filter(Objects::nonNull)
            .map(NodeFacts.SystemDefaults::firewall)
            .filter(Objects::nonNull)
            .findFirst()
            .orElse(Firewall.UNKNOWN);
    if (failure.randomPort()) {
      return Check.PORTS.warning(
          failure.node(),
          (blocksAll ? "other nodes" : String.join(", ", sources))
              + " cannot connect to arbitrary TCP ports, which the ranks of multi-node jobs need",
          "for such jobs, allow all ports from the other nodes, for example with "
              + firewall.trustAddress());
    }
    int port = NodeAddress.parse(failure.address()).port();
    return Check.PORTS
        .warning(
            failure.node(),
            "%s cannot connect to the %s port %s: %s"
                .formatted(
                    blocksAll ? "other nodes" : String.join(", ", sources),
                    failure.http() ? "HTTP" : "cluster",
                    blocksAll ? port : failure.address(),
                    failure.error()),
            (failure.http() ? "for remote commands and the web page, " : "")
                + "open the port, for example with "
                + firewall.openPort(Integer.toString(port)))
        .errorIf(!failure.http());
  }

  /** Compares with the median clock, so that a wrong clock on the asking node is blamed itself. */
  static void clocks(List<NodeSurvey> nodes, List<Finding> findings) {
    NodeSurvey reference =
        nodes.stream()
            .min(
                Comparator.comparingLong(node ->
                    nodes.stream()
                        .mapToLong(
                            other -> Math.abs(other.clock().millis() - node.clock().millis()))
                        .sum()))
            .orElse(null);
    for (NodeSurvey node : nodes) {
      long offset = node.clock().millis() - reference.clock().millis();
      long provenOffset =
          Math.abs(offset)
              - node.clock().uncertaintyMillis()
              - reference.clock().uncertaintyMillis();
      if (provenOffset > CLOCK_WARNING_MILLIS) {
        findings.add(
            Check.CLOCKS
                .warning(
                    node.name(),
                    "the clock is %d s %s that of %s"
                        .formatted(
                            Math.round(Math.abs(offset) / 1_000.0),
                            offset > 0 ? "ahead of" : "behind",
                            reference.name()),
                    "run 'sudo timedatectl set-ntp true' on both machines")
                .errorIf(provenOffset > CLOCK_ERROR_MILLIS));
      }
    }
  }

  static void versions(List<NodeSurvey> surveys, List<Finding> findings) {
    List<NodeSurvey> nodes = surveys.stream().filter(node -> node.features() != null).toList();
    NodeSurvey newest =
        nodes.stream()
            .max(Comparator.comparing(NetworkChecks::versionNumbers, Arrays::compare))
            .orElse(null);
    for (NodeSurvey node : nodes) {
      if (!node.features().version().equals(newest.features().version())) {
        findings.add(
            Check.VERSIONS.warning(
                node.name(),
                "Mosey %s is running, but %s has %s"
                    .formatted(
                        node.features().version(), newest.name(), newest.features().version()),
                UPGRADE));
      }
    }
  }

  private static int[] versionNumbers(NodeSurvey node) {
    return Pattern.compile("\\d{1,9}")
        .matcher(node.features().version())
        .results()
        .mapToInt(number -> Integer.parseInt(number.group()))
        .toArray();
  }
}
