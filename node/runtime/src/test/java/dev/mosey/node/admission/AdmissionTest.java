package dev.mosey.node.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.admission.Draft.Occasion;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.FilesMode;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class AdmissionTest {
  private static final NodeName ALPHA = NodeName.of("alpha");
  private final Admission admission =
      new Admission(
          null,
          new ClusterQueries(
              ALPHA,
              () ->
                  new MembershipView(
                      ALPHA,
                      true,
                      Map.of(
                          ALPHA,
                          new MembershipView.Node(
                              ALPHA, "a:1", true, true, 0, null, true, Resources.NONE))),
              null,
              null),
          true,
          () -> CompletableFuture.completedFuture(Tunes.DEFAULTS),
          null,
          new SubmitDirectoryCheck(null, null, null, Users.SINGLE_USER, FilesMode.LOCAL, false),
          new SoftwareChoice(ALPHA, null, null, Users.SINGLE_USER, () -> true),
          /* copies= */ null,
          Runnable::run);

  private static ApiRequest request(String fields) {
    return ApiRequest.post("/")
        .withBody(("{" + fields + "}").replace('\'', '"').getBytes(StandardCharsets.UTF_8));
  }

  private static JobSpec job(String fields) {
    return PlaceholderRulesTest.submit("'command':['no-such-program']," + fields);
  }

  /** Admits a job that gets these fields on this occasion. */
  private Draft admit(Occasion occasion, String fields) {
    return admission
        .admit(_ ->
            switch (occasion) {
              case SUBMISSION, DRY_RUN ->
                  Draft.submitted(
                      ALPHA,
                      request(fields).parseBody(SubmitRequest.class),
                      job(fields),
                      occasion == Occasion.DRY_RUN);
              case FORWARDED -> Draft.forwarded(ALPHA, job(fields));
              case UPDATE, RETRY ->
                  Draft.changed(
                      occasion,
                      ALPHA,
                      job("'name':'old'"),
                      new JobChanges(request(fields)),
                      Instant.EPOCH);
            })
        .join();
  }

  private static String warnings(Draft draft) {
    return new String(
        draft.withWarnings(ApiResponse.ok(Map.of("warning", "from the home"))).body(),
        StandardCharsets.UTF_8);
  }

  @ParameterizedTest
  @EnumSource
  void refusesOversizedJob(Occasion occasion) {
    String nodes = IntStream.range(0, 50_000).mapToObj(i -> "'node" + i + "'").toList().toString();
    assertThatThrownBy(() -> admit(occasion, "'not':" + nodes))
        .hasMessageContaining("exceeds the limit");
  }

  @ParameterizedTest
  @EnumSource(names = "FORWARDED", mode = EnumSource.Mode.EXCLUDE)
  void checksNamesOfNodes(Occasion occasion) {
    assertThatThrownBy(() -> admit(occasion, "'after':['delta.1']"))
        .hasMessageContaining("no such node");
    assertThat(warnings(admit(occasion, "'not':['delta']")))
        .contains("no such node: delta", "from the home");
  }

  @ParameterizedTest
  @CsvSource({"SUBMISSION,true", "RETRY,true", "UPDATE,false"})
  void warnsOfMissingCommandBeforeARun(Occasion occasion, boolean warns) {
    assertThat(warnings(admit(occasion, "'name':'x'")).contains("no-such-program"))
        .isEqualTo(warns);
  }

  @Test
  void homeChecksTheOutputDirectoryOfAForwardedJob() {
    assertThat(warnings(admit(Occasion.FORWARDED, "'stdout_file':'/no/such/out'")))
        .contains("/no/such/");
  }

  @Test
  void plainRetryLeavesTheJobUnchanged() {
    JobSpec stored = admit(Occasion.SUBMISSION, "'resources':{'cores':2}").spec();
    assertThat(
            admission
                .admit(_ -> Draft.changed(Occasion.RETRY, ALPHA, stored, null, Instant.EPOCH))
                .join()
                .spec())
        .isEqualTo(stored);
  }
}
