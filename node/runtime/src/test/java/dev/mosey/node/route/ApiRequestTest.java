package dev.mosey.node.route;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.protocol.api.Page;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ApiRequestTest {
  private static Page<String> page(String query) {
    return ApiRequest.get("/tunes?" + query)
        .page(List.of("c", "a", "b"), name -> name, /* notes= */ null);
  }

  @ParameterizedTest
  @CsvSource({
    "'', cab,",
    "limit=2, ca, a",
    "limit=3, cab,",
    "limit=1&after=c, a, a",
    "limit=9&after=a, b,"
  })
  void pagesCompleteList(String query, String items, String next) {
    assertThat(String.join("", page(query).items())).isEqualTo(items);
    assertThat(page(query).next()).isEqualTo(next);
  }

  @ParameterizedTest
  @ValueSource(strings = {"limit=0", "limit=x", "after=z"})
  void rejectsInvalidPage(String query) {
    assertThatThrownBy(() -> page(query)).isInstanceOf(ApiException.class);
  }
}
