package dev.mosey.node.home.history;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.SizeLimits;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobViewBuilder;
import dev.mosey.protocol.json.Json;
import java.util.Collections;
import org.junit.jupiter.api.Test;

class JobRowsTest {
  private static JobView rowOf(int bytes) {
    return JobViewBuilder.builder()
        .id("alpha.1")
        .not(Collections.nCopies(bytes / 8, "gamma"))
        .build();
  }

  @Test
  void abbreviatesOnlyRowThatCannotBeForwarded() {
    JobView large = rowOf(2 * SizeLimits.SPEC_BYTES_MAX);
    assertThat(JobRows.fit(large)).isSameAs(large);
    JobView abbreviated = JobRows.fit(rowOf(SizeLimits.CALL_BYTES_MAX));
    assertThat(Json.bytes(abbreviated).length).isLessThan(SizeLimits.VIEW_BYTES_MAX);
    assertThat(abbreviated.id()).isEqualTo("alpha.1");
    assertThat(abbreviated.note()).isNotBlank();
  }
}
