package dev.mosey.policy.doctor;

import dev.mosey.policy.doctor.Finding.Check;
import dev.mosey.policy.doctor.Finding.Severity;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.protocol.job.DirectoryOrigin.Verdict;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * The result of checking a cluster, as served by {@code GET doctor}.
 *
 * @param items the findings, worst first. Equal findings of several nodes are merged
 */
public record Diagnosis(List<String> nodes, List<Result> checks, List<Finding> items) {
  /**
   * The result of one check.
   *
   * @param status {@code OK} only if the check passed on every node
   * @param unchecked the nodes for which the check is incomplete
   */
  public record Result(Check check, Severity status, List<String> unchecked) {}

  /**
   * A directory that all hosts should share.
   *
   * @param origin the node whose directory the others were compared with
   */
  public record Directory(String path, String origin, Map<String, Verdict> verdicts) {}

  /**
   * Diagnoses a cluster.
   *
   * @param surveys all known nodes, beginning with the one that asked the others
   * @param joinProblems the problems that the first node's membership protocol has found
   * @param machines the hosts that support live migration, by name
   */
  public static Diagnosis of(
      List<NodeSurvey> surveys,
      List<Directory> directories,
      List<String> joinProblems,
      Map<String, MachineCompatibility> machines) {
    List<NodeSurvey> answered = surveys.stream().filter(node -> node.facts() != null).toList();
    List<Finding> findings = new ArrayList<>();
    NetworkChecks.contact(surveys, findings);
    NetworkChecks.ports(surveys, joinProblems, findings);
    NetworkChecks.clocks(answered, findings);
    NetworkChecks.versions(surveys, findings);
    SharingChecks.users(answered, findings);
    SharingChecks.networkPaths(answered, findings);
    directories.forEach(directory -> SharingChecks.directory(directory, answered, findings));
    answered.forEach(node -> MachineChecks.check(node, answered, findings));
    CpuChecks.check(machines, findings);
    return new Diagnosis(
        surveys.stream().map(NodeSurvey::name).sorted().toList(),
        Arrays.stream(Check.values()).map(check -> result(check, surveys, findings)).toList(),
        merge(findings));
  }

  private static Result result(Check check, List<NodeSurvey> surveys, List<Finding> findings) {
    Set<String> unchecked = new TreeSet<>();
    surveys.stream()
        .filter(node -> node.facts() == null)
        .forEach(node -> unchecked.add(node.name()));
    Set<Severity> severities = EnumSet.of(unchecked.isEmpty() ? Severity.OK : Severity.UNCHECKED);
    for (Finding finding : findings) {
      if (finding.check() == check) {
        severities.add(finding.severity());
        if (finding.severity() == Severity.UNCHECKED) {
          unchecked.addAll(finding.nodes());
        }
      }
    }
    return new Result(check, Collections.min(severities), List.copyOf(unchecked));
  }

  private static List<Finding> merge(List<Finding> findings) {
    Map<Finding, Set<String>> nodes = new LinkedHashMap<>();
    for (Finding finding : findings) {
      nodes.computeIfAbsent(finding.on(List.of()), _ -> new TreeSet<>()).addAll(finding.nodes());
    }
    return nodes.entrySet().stream()
        .map(entry -> entry.getKey().on(List.copyOf(entry.getValue())))
        .sorted(Comparator.comparing(Finding::severity).thenComparing(Finding::check))
        .toList();
  }
}
