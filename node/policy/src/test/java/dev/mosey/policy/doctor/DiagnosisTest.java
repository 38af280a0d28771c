package dev.mosey.policy.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.doctor.Finding.Severity;
import dev.mosey.policy.doctor.NodeFacts.FailedConnection;
import dev.mosey.policy.doctor.NodeFacts.PathState;
import dev.mosey.policy.doctor.NodeSurvey.ClockOffset;
import dev.mosey.policy.doctor.NodeSurvey.Contact;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.owner.InhibitorStatus;
import dev.mosey.policy.platform.Firewall;
import dev.mosey.protocol.api.FeaturesView;
import dev.mosey.protocol.job.DirectoryOrigin.Verdict;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.json.Json;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class DiagnosisTest {
  private final Machine alpha = new Machine("alpha");
  private final Machine beta = new Machine("beta");
  private final Machine gamma = new Machine("gamma");
  private final List<Diagnosis.Directory> directories = new ArrayList<>();

  private final List<String> joinProblems = new ArrayList<>();

  private final Map<String, MachineCompatibility> cpus = new HashMap<>();

  /** A healthy machine, until a test breaks it. */
  private static final class Machine {
    final String name;
    final Map<String, Object> features =
        new HashMap<>(
            Map.of(
                "version", "0.10.0", "roles", List.of("home", "host"), "labels", List.of("live")));
    final List<FailedConnection> failures = new ArrayList<>();
    Set<String> connected = Set.of();
    Contact contact = Contact.ANSWERED;
    ClockOffset clock = new ClockOffset(0, 1);
    Long uid = 1001L;
    boolean hasPamFile = true;
    Map<String, PathState> paths = Map.of();
    String noexec;
    String architecture = "amd64";
    String glibc = "2.36";
    boolean acceptsAnyGlibc;
    String mountObstacle;
    NodeFacts.SystemDefaults system =
        new NodeFacts.SystemDefaults(false, false, false, Firewall.UFW, "/opt/mosey");
    NodeFacts.Gpus gpus = new NodeFacts.Gpus(0, Map.of(), List.of());
    InhibitorStatus inhibitor = new InhibitorStatus(InhibitorStatus.State.HELD, 30_000, null);

    Machine(String name) {
      this.name = name;
    }

    NodeSurvey survey() {
      if (contact != Contact.ANSWERED) {
        return NodeSurvey.unchecked(name, contact, null);
      }
      NodeFacts facts =
          new NodeFacts(
              failures,
              connected,
              new NodeFacts.Accounts(
                  uid == null ? Map.of() : Map.of("ann", uid),
                  uid == null ? List.of("ann") : List.of(),
                  List.of(),
                  hasPamFile),
              paths,
              noexec,
              false,
              new ExportRules.MountCapability(
                  1, new Exports.Platform(architecture, glibc), mountObstacle, acceptsAnyGlibc),
              gpus,
              new NodeFacts.Sleep(inhibitor, false, false),
              Map.of(),
              system,
              /* healthProblem= */ null,
              /* gpuFaults= */ null);
      return new NodeSurvey(
          name,
          contact,
          Json.parse(Json.bytes(features), FeaturesView.OfNode.class),
          clock,
          Json.parse(Json.bytes(facts), NodeFacts.class));
    }
  }

  private Diagnosis diagnose() {
    return Diagnosis.of(
        List.of(alpha.survey(), beta.survey(), gamma.survey()), directories, joinProblems, cpus);
  }

  private void assertFindings(String... expected) {
    assertThat(diagnose().items())
        .allMatch(finding -> !finding.fix().isBlank())
        .extracting(finding -> finding.severity() + " " + finding.check() + " " + finding.nodes())
        .containsExactly(expected);
  }

  @Test
  void listsDirectionsThatInstructionSetsRestrict() {
    cpus.put(
        "alpha", MachineCompatibility.of(Set.of("avx2", "avx512f", "avx512bw", "gfni"), "", ""));
    cpus.put("beta", MachineCompatibility.of(Set.of("avx2", "sha_ni"), "", ""));
    cpus.put("gamma", MachineCompatibility.of(Set.of("sha_ni"), "", ""));

    assertThat(diagnose().items())
        .extracting(finding -> finding.nodes() + " " + finding.message())
        .containsExactly(
            "[gamma] the CPU lacks avx2, so no live job can migrate here from alpha, beta",
            "[alpha] live jobs whose code contains sha_ni cannot migrate here from beta, gamma",
            "[beta, gamma] live jobs whose code contains avx512, gfni cannot migrate here from"
                + " alpha");
  }

  @Test
  void healthyClusterPassesEveryCheck() {
    assertFindings();
    assertThat(diagnose().checks()).allMatch(result -> result.status() == Severity.OK);
  }

  @Test
  void noCheckPassesForNodeThatReportedNothing() {
    for (Contact contact : EnumSet.complementOf(EnumSet.of(Contact.ANSWERED))) {
      beta.contact = contact;
      assertFindings(
          contact == Contact.TOO_OLD ? "UNCHECKED VERSIONS [beta]" : "ERROR NODES [beta]");
      assertThat(diagnose().checks())
          .allMatch(result ->
              result.status() != Severity.OK && result.unchecked().equals(List.of("beta")));
    }
  }

  @Test
  void blamesFirewallOnlyOnMachineThatIsUp() {
    joinProblems.add("cannot reach [fd00::3]:17355");
    assertFindings("ERROR NODES [alpha]");
    beta.failures.add(new FailedConnection("gamma", "[fd00::3]:17355", false, "timed out"));
    beta.failures.add(new FailedConnection("alpha", "10.0.0.1:7626", true, "timed out"));
    assertFindings("ERROR PORTS [gamma]", "WARNING PORTS [alpha]");
    gamma.contact = Contact.UNREACHABLE;
    assertFindings("ERROR NODES [gamma]", "WARNING PORTS [alpha]");
    alpha.connected = Set.of("gamma");
    assertFindings("ERROR NODES [gamma]", "ERROR PORTS [gamma]", "WARNING PORTS [alpha]");
  }

  @Test
  void reportsSameFirewallOnAllMachinesOnce() {
    List<Machine> machines = List.of(alpha, beta, gamma);
    for (Machine target : machines) {
      FailedConnection failure =
          new FailedConnection(target.name, target.name + ":7626", true, "timed out");
      machines.stream()
          .filter(source -> !source.equals(target))
          .forEach(source -> source.failures.add(failure));
    }
    assertFindings("WARNING PORTS [alpha, beta, gamma]");
  }

  @Test
  void blamesClockThatDiffersFromMajorityAndAllowsForSlowCalls() {
    beta.clock = new ClockOffset(3_000, 2_900);
    assertFindings();
    beta.clock = new ClockOffset(3_000, 1);
    assertFindings("WARNING CLOCKS [beta]");
    beta.clock = new ClockOffset(-90_000, 1);
    gamma.clock = beta.clock;
    assertFindings("ERROR CLOCKS [alpha]");
  }

  @Test
  void comparesVersionsByNumberAndMergesEqualFindings() {
    alpha.features.put("version", "0.9.0");
    gamma.features.put("version", "0.9.0");
    assertFindings("WARNING VERSIONS [alpha, gamma]");
  }

  @Test
  void differentUidMattersOnlyForLiveMigrationAndNetworkMounts() {
    alpha.uid = 1002L;
    assertFindings("WARNING USERS [alpha]");
    alpha.features.remove("labels");
    assertFindings("WARNING CRIU [alpha]");
    alpha.paths = Map.of("/data", PathState.MOUNTED);
    beta.paths = Map.of("/data", PathState.LOCAL);
    assertFindings("ERROR USERS [alpha]", "WARNING CRIU [alpha]");
  }

  @Test
  void olderGlibcMattersOnlyIfTheHomeChecksIt() {
    alpha.glibc = "2.41";
    beta.acceptsAnyGlibc = true;
    assertFindings("WARNING FUSE [beta, gamma]");
    alpha.acceptsAnyGlibc = true;
    assertFindings();
  }

  @Test
  void reportsMissingAccountAndPamFileOnlyOnHosts() {
    beta.uid = null;
    beta.hasPamFile = false;
    assertFindings("ERROR USERS [beta]", "WARNING USERS [beta]");
    beta.features.put("roles", List.of("home"));
    assertFindings();
  }

  @Test
  void reportsUnusableDirectories() {
    alpha.paths = Map.of("/data", PathState.UNRESPONSIVE);
    beta.paths = Map.of("/data", PathState.ABSENT);
    gamma.noexec = "/var";
    directories.add(
        new Diagnosis.Directory(
            "/project", "alpha", Map.of("alpha", Verdict.SAME, "beta", Verdict.DIFFERENT)));
    assertFindings(
        "ERROR DIRECTORIES [alpha]",
        "ERROR DIRECTORIES [beta]",
        "ERROR DIRECTORIES [gamma]",
        "WARNING DIRECTORIES [beta]",
        "UNCHECKED DIRECTORIES [gamma]");
  }

  @Test
  void missingOptionalFeaturesAreWarnings() {
    alpha.mountObstacle = "no /dev/fuse; fix: modprobe fuse";
    alpha.architecture = "aarch64";
    beta.features.put("memory_why", "cgroup v2 is not available");
    gamma.inhibitor = InhibitorStatus.NO_LOGIND;
    assertFindings(
        "WARNING FUSE [alpha]",
        "WARNING FUSE [beta, gamma]",
        "WARNING CGROUPS [beta]",
        "WARNING SLEEP [gamma]");
    assertThat(diagnose().items().getFirst().fix()).isEqualTo("modprobe fuse");
  }

  @Test
  void comparesOfferedGpusWithUsableOnes() {
    alpha.features.put("resources", Map.of("gpu", 1));
    alpha.gpus = new NodeFacts.Gpus(2, Map.of(), List.of("ann"));
    beta.features.put("resources", Map.of("gpu", 1));
    gamma.gpus = new NodeFacts.Gpus(0, Map.of("no driver", "install it"), List.of());
    assertFindings("ERROR GPUS [alpha]", "WARNING GPUS [beta]", "WARNING GPUS [gamma]");
  }

  @Test
  void warnsOfSystemDefaultsThatHarmJobs() {
    alpha.system = new NodeFacts.SystemDefaults(true, true, false, Firewall.UFW, "/opt/mosey");
    beta.system = new NodeFacts.SystemDefaults(false, false, true, Firewall.UFW, "/opt/mosey");
    gamma.system = null;
    assertFindings(
        "WARNING SYSTEM [alpha]",
        "WARNING SYSTEM [alpha]",
        "WARNING SYSTEM [beta]",
        "UNCHECKED SYSTEM [gamma]");
  }
}
