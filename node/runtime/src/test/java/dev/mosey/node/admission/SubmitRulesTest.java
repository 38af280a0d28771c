package dev.mosey.node.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.route.ApiException;
import dev.mosey.policy.eligibility.LiveDefault;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.home.books.UserLoads;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.ExpiryAction;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SubmitRulesTest {
  private static final Instant NOW = Instant.parse("2030-01-31T08:00:00Z");
  private final SubmitRules rules =
      new SubmitRules(
          Duration.ofSeconds(10),
          Duration.ofMinutes(10),
          Duration.ofSeconds(30),
          MoveMode.NEVER,
          Tunes.DEFAULTS);

  private JobSpec toSpec(String json) {
    SubmitRequest request =
        Json.parse(json.replace('\'', '"').getBytes(StandardCharsets.UTF_8), SubmitRequest.class);
    return rules.buildSpec(request, null, null, "ann", NOW);
  }

  @Test
  void liveMigrationRequiresLiveLabel() {
    JobSpec spec = toSpec("{'command':['x'],'cwd':'/','move':'live','where':['ssd']}");
    assertThat(spec.move()).isEqualTo(MoveMode.LIVE);
    assertThat(spec.resources().labels()).containsExactly("live", "ssd");
    assertThat(toSpec("{'command':['x'],'cwd':'/'}").resources().labels()).isEmpty();
  }

  @Test
  void appliesDocumentedDefaults() {
    JobSpec spec = toSpec("{'command':['sleep','1'],'cwd':'/tmp'}");
    assertThat(spec.kind()).isEqualTo(Kind.COMMAND);
    assertThat(spec.user()).isEqualTo("ann");
    assertThat(spec.priority()).isEqualTo(50);
    assertThat(spec.resources().cores()).isEqualTo(1.0);
    assertThat(spec.graceMillis()).isEqualTo(30_000);
    assertThat(spec.leaseMillis()).as("a plain command would lose its work").isEqualTo(600_000);
    assertThat(spec.move()).isEqualTo(MoveMode.NEVER);
    assertThat(spec.nodeLoss()).isEqualTo(NodeLoss.RESTART);
    assertThat(spec.tasks()).isEqualTo(1);
  }

  /** If the tune is not set, the node's settings apply. */
  @ParameterizedTest
  @CsvSource({
    "never, lease.never, 600",
    "restart, lease.restart, 10",
    "checkpoint, lease.checkpoint, 10"
  })
  void leaseTuneAppliesToMatchingMigrationMode(String move, String tune, long seconds) {
    SubmitRequest request =
        Json.parse(
            ("{\"command\":[\"x\"],\"cwd\":\"/\",\"move\":\"" + move + "\"}")
                .getBytes(StandardCharsets.UTF_8),
            SubmitRequest.class);
    assertThat(rules.buildSpec(request, null, null, "ann", NOW).leaseMillis())
        .isEqualTo(seconds * 1000);
    Tunes tunes = Tunes.DEFAULTS.with(Map.of(tune, "77"), null);
    assertThat(rules.withTunes(tunes).buildSpec(request, null, null, "ann", NOW).leaseMillis())
        .isEqualTo(77_000);
  }

  @Test
  void checkpointingJobDefaultsToShortLease() {
    assertThat(toSpec("{'command':['x'],'cwd':'/','move':'checkpoint'}").leaseMillis())
        .isEqualTo(10_000);
    assertThat(
            toSpec("{'command':['x'],'cwd':'/','move':'checkpoint','lease_seconds':77}")
                .leaseMillis())
        .isEqualTo(77_000);
  }

  @Test
  void parsesDependenciesArrayAndBeginTime() {
    JobSpec spec =
        toSpec(
            "{'command':['x'],'cwd':'/','array':'1-9:2%3','after':['alpha.3'],"
                + "'after_any':['beta.4'],'begin':'+90'}");
    assertThat(spec.tasks()).isEqualTo(5);
    assertThat(spec.array().atOnce()).isEqualTo(3);
    assertThat(spec.after())
        .containsExactly(
            new After(After.Kind.OK, JobId.parse("alpha.3")),
            new After(After.Kind.ANY, JobId.parse("beta.4")));
    assertThat(Instant.ofEpochMilli(spec.beginMillis())).isEqualTo(NOW.plusSeconds(90));
  }

  @Test
  void mapsLabelsToResources() {
    JobSpec spec =
        toSpec(
            "{'command':['x'],'cwd':'/','resources':{'gpu':2},'where':['ssd'],"
                + "'idle_limit_seconds':90}");
    assertThat(spec.resources())
        .isEqualTo(Resources.of(Map.of("cores", 1.0, "gpu", 2.0)).withLabels(List.of("ssd"), 1));
    assertThat(spec.idleLimitMillis()).isEqualTo(90_000);
  }

  @Test
  void stagesFilesOnlyOnRequestAndNormalizesPatterns() {
    assertThat(toSpec("{'command':['x'],'cwd':'/','out':[]}").staging()).isNull();
    assertThat(
            toSpec("{'command':['x'],'cwd':'/','out':['./plots/','a//*.c','.']}").staging().out())
        .containsExactly("plots", "a/*.c", "*");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "{'cwd':'/'} | no command",
        "{'command':[null],'cwd':'/'} | 'command' must not contain null",
        "{'command':['x'],'cwd':'/','after':[null]} | 'after' must not contain null",
        "{'command':['x'],'cwd':'/','on':['alpha',null]} | 'on' must not contain null",
        "{'command':['x'],'cwd':'/','lease_seconds':1e300} | expected 1 to 315360000 seconds",
        "{'command':[''],'cwd':'/'} | no command",
        "{'command':['x']} | working directory",
        "{'command':['x'],'cwd':'tmp'} | working directory",
        "{'command':['x'],'cwd':'/','priority':-1} | priority",
        "{'command':['x'],'cwd':'/','array':'9-1'} | array",
        "{'command':['x'],'cwd':'/','entries':[]} | nothing to run",
        "{'command':['x'],'cwd':'/','array':'1-3','entries':['a']} | the list has 1 line",
        "{'command':['perl','-e','{}'],'cwd':'/','entries':['a','b;c']} | 'b;c' would be"
            + " interpreted",
        "{'command':['x'],'cwd':'/','move':'live','attached':{'terminal':{}}} | without a terminal",
        "{'command':['x'],'cwd':'/','move':'sideways'} | sideways",
        "{'command':['x'],'cwd':'/','move':'restart','attached':{}} | can migrate only with --move"
            + " transparent",
        "{'command':['x'],'cwd':'/','node_loss':'cry'} | cry",
        "{'command':['x'],'cwd':'/','resources':{'cores':-1}} | cores",
        "{'command':['x'],'cwd':'/','resources':{'GPU!':1}} | GPU!",
        "{'command':['x'],'cwd':'/','resources':{'cores':null}} | amount null for resource 'cores'",
        "{'command':['x'],'cwd':'/','array':'1-10%0'} | %MAX must be at least 1",
        "{'command':['x','y\\u0000z'],'cwd':'/'} | 'command' contains a NUL character",
        "{'command':['x'],'cwd':'/tmp\\u0000'} | 'cwd' contains a NUL character",
        "{'command':['x'],'cwd':'/','entries':['a','\\u0000']} | 'entries' contains a NUL",
        "{'command':['x'],'cwd':'/','stdout_file':'/o\\u0000'} | 'stdout_file' contains a NUL",
        "{'command':['x'],'cwd':'/','stderr_file':'/o\\u0000'} | 'stderr_file' contains a NUL",
        "{'command':['x'],'cwd':'/','user':'a\\u0000'} | 'user' contains a NUL character",
        "{'command':['x'],'cwd':'/','env':{'A':'\\u0000'}} | 'env' contains a NUL character",
        "{'command':['x'],'cwd':'/','env':{'A\\u0000':''}} | 'env' contains a NUL character",
        "{'command':['x'],'cwd':'/','after':['alpha']} | alpha",
        "{'command':['x'],'cwd':'/','on':['Al.pha']} | Al.pha",
        "{'command':['x'],'cwd':'/','on':['a'],'not':['b','a']} | --not excludes every node",
        "{'command':['x'],'cwd':'/','begin':'tomorrow'} | tomorrow",
        "{'command':['x'],'cwd':'/','time_limit_seconds':-3} | time_limit",
        "{'command':['x'],'cwd':'/','kind':'java'} | needs a JAR file",
        "{'command':['x'],'cwd':'/','kind':'cobol'} | cobol",
        "{'command':['x'],'cwd':'/','out':['/etc']} | '/etc': expected a relative path inside",
        "{'command':['x'],'cwd':'/','out':['a/../../b']} | inside the job's directory",
        "{'command':['x'],'cwd':'/','out':['a{b']} | invalid --out pattern 'a{b'",
        "{'command':['x'],'cwd':'/','out':['a'],'attached':{'now':true}} | not for attached jobs",
        "{'command':['x'],'cwd':'/','notify':' '} | --notify: expected a command",
        "{'command':['x'],'cwd':'/','notify':'http://a b'} | --notify: expected a command",
        "{'command':['x'],'cwd':'/','stdout_file':'out'} | stdout_file",
        "{'command':['x'],'cwd':'/','where':['ssd','a b']} | invalid label 'a b'",
        "{'command':['x'],'cwd':'/','where':[null]} | 'where' must not contain null",
        "{'command':['x'],'cwd':'/','resources':{'label:ssd':1}} | resource name 'label:ssd'",
        "{'command':['x'],'cwd':'/','idle_limit_seconds':0.5} | idle_limit_seconds 0.5: expected 1",
        "{'command':['x'],'cwd':'/','idle_limit_seconds':9,'attached':{'now':false}} |"
            + " --idle-limit",
        "{'command':['../x'],'cwd':'/','script':{'bytes':1,'sha256':'"
            + "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
            + "'}} | without a directory"
      })
  void rejectsInvalidRequestWithSpecificMessage(String json, String expectedMessage) {
    assertThatThrownBy(() -> toSpec(json))
        .isInstanceOf(ApiException.class)
        .hasMessageContaining(expectedMessage)
        .extracting(e -> ((ApiException) e).problem().status())
        .isEqualTo(422);
  }

  @Test
  void reportsWrongJsonTypeAndMalformedJson() {
    assertThatThrownBy(() -> toSpec("{'command':'x','cwd':'/'}"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("command");
    assertThatThrownBy(() -> toSpec("{'command':['x'],"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("invalid JSON");
  }

  @Test
  void rejectsUnrepresentableBeginTimesAndArrays() {
    for (String begin : List.of("+NaN", "+Infinity", "+1e300", "+5d")) {
      assertThatThrownBy(() -> toSpec("{'command':['x'],'cwd':'/','begin':'" + begin + "'}"))
          .hasMessageContaining("invalid begin");
    }
    assertThatThrownBy(() -> toSpec("{'command':['x'],'cwd':'/','array':'1-99999999999'}"))
        .hasMessageContaining("too large");
  }

  @Test
  void chargesExclusiveJobForLargestSuitableNode() {
    JobSpec spec = toSpec("{'command':['x'],'cwd':'/','exclusive':true,'not':['n64']}");
    List<MembershipView.Node> nodes =
        Stream.of(4, 8, 64)
            .map(cores ->
                new MembershipView.Node(
                    NodeName.of("n" + cores),
                    "",
                    true,
                    true,
                    0,
                    null,
                    true,
                    Resources.NONE
                        .with(Resources.EXCLUSIVE, 1)
                        .with(Resources.NODE_CORES, cores)
                        .with(Resources.GPU, 3)))
            .toList();
    JobSpec charged = NodeRequirements.withChargedCores(spec, nodes);
    assertThat(Loads.demand(charged.resources())).isEqualTo(8);
    assertThat(UserLoads.runningLoad(charged, 1).gpus()).isEqualTo(3);
    assertThat(charged.asksTheSameAs(spec)).isTrue();
  }

  @Test
  void suggestsNodeForMistypedName() {
    assertThat(
            NodeRequirements.unknownNodeWarning(
                toSpec("{'command':['x'],'cwd':'/','on':['btea']}"), List.of(NodeName.of("beta"))))
        .contains("did you mean beta?");
  }

  @Test
  void withdrawingGpusAlsoDropsTheirType() {
    JobSpec spec = toSpec("{'command':['x'],'cwd':'/','gpu_type':'a100'}");
    byte[] changes = "{\"resources\":{\"gpu\":0}}".getBytes(StandardCharsets.UTF_8);
    assertThat(SpecFields.update(spec, Json.parse(changes, SubmitRequest.class), NOW).resources())
        .isEqualTo(Resources.of(1, 0));
  }

  @ParameterizedTest
  @CsvSource({
    "never, lease.expiry, auto, EXTEND",
    "never, lease.never, 77, SUSPEND",
    "restart, lease.expiry, extend, SUSPEND",
    "never, lease.expiry, suspend, SUSPEND",
    "never, lease.expiry, kill, KILL"
  })
  void tunesChooseExpiryAction(String move, String tune, String value, ExpiryAction expected) {
    String json = "{\"command\":[\"x\"],\"cwd\":\"/\",\"move\":\"" + move + "\"}";
    SubmitRequest request = Json.parse(json.getBytes(StandardCharsets.UTF_8), SubmitRequest.class);
    Tunes tunes = Tunes.DEFAULTS.with(Map.of(tune, value), null);
    assertThat(rules.withTunes(tunes).buildSpec(request, null, null, "ann", NOW).onExpiry())
        .isEqualTo(expected);
  }

  @Test
  void explicitLeaseKillsOnExpiry() {
    assertThat(toSpec("{'command':['x'],'cwd':'/','lease_seconds':600}").survivesLeaseExpiry())
        .isFalse();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      value = {
        "'priority':50 | 600 | 10",
        "'lease_seconds':77 | 77 | 0",
        "'node_loss':'fail' | 600 | 0",
        "'attached':{'now':true} | 600 | 0"
      })
  void liveCommandHasShortLeaseOnlyIfCheckpointCouldResumeIt(
      String field, long seconds, long checkpointSeconds) {
    JobSpec spec = toSpec("{'command':['x'],'cwd':'/','move':'live'," + field + "}");
    assertThat(spec.leaseMillis()).isEqualTo(seconds * 1_000);
    assertThat(spec.options().checkpointLeaseMillis()).isEqualTo(checkpointSeconds * 1_000);
  }

  @Test
  void jobThatIsLiveByDefaultRunsOnNodeWithoutCriu() {
    JobSpec spec =
        LiveDefault.atSubmission(
            toSpec("{'command':['x'],'cwd':'/'}"), /* usesLocalFiles= */ false);
    assertThat(spec.move()).isEqualTo(MoveMode.LIVE);
    assertThat(spec.resources().labels()).isEmpty();
    JobSpec onHost =
        LiveDefault.onHost(
            spec, NodeName.of("beta"), Resources.of(4, 0), Set.of(), /* hasImage= */ false);
    assertThat(onHost.move()).isEqualTo(MoveMode.NEVER);
    assertThat(onHost.options().liveObstacle()).startsWith("beta does not support live migration");
  }

  @Test
  void onlyJobThatStartsPlainNeedsNodesWithTheCurrentImageVersion() {
    JobSpec explicit = toSpec("{'command':['x'],'cwd':'/','move':'live'}");
    JobSpec plain =
        LiveDefault.atSubmission(
            toSpec("{'command':['x'],'cwd':'/'}"), /* usesLocalFiles= */ false);
    MachineCompatibility released =
        MachineCompatibility.of(Set.of("avx2"), "debian-glibc-2.36", "abc").withXsaveBytes(832);
    MachineCompatibility current =
        MachineCompatibility.fromResources(
            Resources.of(
                released.withImageVersion(MachineCompatibility.IMAGE_VERSION).toResources()));
    MachineCompatibility image = MachineCompatibility.ofImage(current.forJob(plain).format());

    assertThat(image.findIncompatibility("beta", current)).isNull();
    assertThat(image.findIncompatibility("beta", released)).contains("older Mosey");
    assertThat(current.forJob(explicit).format()).isEqualTo(released.format());
  }
}
