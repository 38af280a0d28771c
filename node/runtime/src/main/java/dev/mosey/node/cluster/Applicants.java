package dev.mosey.node.cluster;

import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Hello;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Tracks the nodes that have recently asked this member to admit them. Confined to one actor. */
final class Applicants {
  /** How long a node counts as about to join. Bounds the delay that an unreachable node causes. */
  private static final long JOINING_MILLIS = 8_000;

  /** A refused daemon exits, so its reason must outlast it for an administrator to see it. */
  private static final long REFUSAL_MILLIS = 300_000;

  private static final long SILENCE_MILLIS = 20_000;

  /** In order of first application. */
  private final Map<NodeName, Applicant> applicants = new LinkedHashMap<>();

  private record Applicant(String address, long sinceMillis, long expiryMillis, String obstacle) {}

  /**
   * True if a non-member's hello asks to join or merge. A member that is just leaving still sends
   * hellos, and must not be reported as firewalled once it is off.
   */
  static boolean isApplication(Hello hello) {
    return !hello.answer() && !(hello.inCluster() && Boolean.TRUE.equals(hello.knowsYou()));
  }

  /** Records a request. The obstacle is the applicant's own reason for not joining, or null. */
  void onRequest(NodeName name, String address, String obstacle, long nowMillis) {
    Applicant previous = applicants.get(name);
    applicants.put(
        name,
        new Applicant(
            address,
            previous == null ? nowMillis : previous.sinceMillis(),
            nowMillis + SILENCE_MILLIS,
            obstacle));
  }

  void onRefused(NodeName name, String address, Reason refusal, long nowMillis) {
    applicants.put(
        name, new Applicant(address, nowMillis, nowMillis + REFUSAL_MILLIS, refusal.text()));
  }

  void forget(NodeName name) {
    applicants.remove(name);
  }

  /** Drops the nodes that have joined or given up, and returns true if there were any. */
  boolean expire(Map<NodeName, String> memberAddresses, long nowMillis) {
    return applicants
        .entrySet()
        .removeIf(entry ->
            nowMillis >= entry.getValue().expiryMillis()
                || entry.getValue().address().equals(memberAddresses.get(entry.getKey())));
  }

  /**
   * Returns the HOST:PORT, by name, of the nodes that are about to join before this one. Two nodes
   * that cannot reach each other could otherwise join together.
   */
  Map<String, String> aheadOf(NodeName name, long nowMillis) {
    return applicants.entrySet().stream()
        .takeWhile(entry -> !entry.getKey().equals(name))
        .filter(entry ->
            entry.getValue().obstacle() == null
                && nowMillis - entry.getValue().sinceMillis() < JOINING_MILLIS)
        .collect(
            Collectors.toMap(entry -> entry.getKey().value(), entry -> entry.getValue().address()));
  }

  /** Returns one reason for each node that cannot join. */
  List<Reason> problems() {
    return applicants.entrySet().stream()
        .filter(entry -> entry.getValue().obstacle() != null)
        .map(entry ->
            JoinReasons.notAdmitted(
                entry.getKey(), entry.getValue().address(), entry.getValue().obstacle()))
        .toList();
  }
}
