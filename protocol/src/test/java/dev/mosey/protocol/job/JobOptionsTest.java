package dev.mosey.protocol.job;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class JobOptionsTest {
  private static final String NEWER = "{\"options\":{\"color\":\"red\"}}";

  private static <T> T parse(String json, Class<T> type) {
    return Json.parse(json.getBytes(StandardCharsets.UTF_8), type);
  }

  @ParameterizedTest
  @ValueSource(classes = {JobSpec.class, JobView.class, SubmitRequest.class})
  void keepsOptionsOfNewerVersion(Class<?> type) {
    assertThat(Json.MAPPER.valueToTree(parse(NEWER, type)).at("/options/color").asText())
        .isEqualTo("red");
  }

  /** An older node would reject the field in a submission. */
  @ParameterizedTest
  @ValueSource(classes = {JobSpec.class, JobView.class, SubmitRequest.class})
  void omitsEmptyGroup(Class<?> type) {
    assertThat(Json.MAPPER.valueToTree(parse("{}", type)).has("options")).isFalse();
  }

  @Test
  void changedSpecKeepsItsOptions() {
    assertThat(parse(NEWER, JobSpec.class).withNumber(1).options().values()).containsKey("color");
  }

  @Test
  void rejectsUnknownOption() {
    assertThatIllegalArgumentException()
        .isThrownBy(parse(NEWER, SubmitRequest.class).options()::validate)
        .withMessageContaining("color");
  }

  @Test
  void submissionCannotSetFindingsOrResults() {
    assertThat(OptionKey.names(key -> !key.isSetByUser()))
        .contains("snapshot", "layout", "requested")
        .allSatisfy(name ->
            assertThatIllegalArgumentException()
                .isThrownBy(new JobOptions(Map.of(name, "1"))::validate)
                .withMessageContaining("unknown job option"));
  }

  @ParameterizedTest
  @CsvSource({
    "system,HOME",
    "max_failures,-1",
    "nodes,0",
    "nodes,1-",
    "ranks,''",
    "ranks_per_node,99999999999",
    "divided,'cores,'",
    "required_nodes,a b"
  })
  void rejectsValueOfAnotherType(String name, String value) {
    assertThatIllegalArgumentException()
        .isThrownBy(new JobOptions(Map.of(name, value))::validate)
        .withMessageContaining("invalid " + name);
  }

  @Test
  void schemaListsExactlyTheOptionsOfUsers() throws IOException {
    assertThat(
            Json.MAPPER
                .readTree(Path.of("src/main/schema/submit.json").toFile())
                .at("/properties/options/properties")
                .fieldNames())
        .toIterable()
        .containsExactlyInAnyOrderElementsOf(OptionKey.names(OptionKey::isSetByUser));
  }

  @Test
  void keepsRequestApartFromDefaultsAndFindings() {
    JobOptions request = new JobOptions(Map.of("nodes", "1-4", "stable", "/a \"b\""));
    JobOptions stored =
        request.withNodeCount(2).withHomeSystem().withThreads(true).withRequested(request);
    assertThat(stored.requested()).isEqualTo(request);
    assertThat(request.withThreads(true).requested()).isEqualTo(request);
    assertThat(Json.parse(Json.bytes(Map.of("options", stored)), JobView.class).options().values())
        .isEqualTo(
            Map.of(
                "nodes", "2", "stable", "/a \"b\"", "system", "home", "threads", "one per core"));
  }

  @ParameterizedTest
  @CsvSource({
    "system,home,false",
    "system,host,true",
    "max_failures,1,false",
    "max_failures,0,true",
    "nodes,2,false",
    "stable,none,true"
  })
  void olderHomeGetsOnlyOptionsThatItMayIgnore(String name, String value, boolean isObeyed) {
    JobOptions options = new JobOptions(Map.of(name, value));
    assertThat(options.areObeyedBy(Resources.NONE)).isEqualTo(isObeyed);
    assertThat(options.areObeyedBy(Resources.NONE.with(Resources.VERSION_0_3, 1))).isTrue();
  }
}
