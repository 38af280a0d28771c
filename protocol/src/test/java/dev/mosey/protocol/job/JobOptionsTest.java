package dev.mosey.protocol.job;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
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
}
