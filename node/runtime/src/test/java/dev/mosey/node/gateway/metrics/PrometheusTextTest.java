package dev.mosey.node.gateway.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.metrics.Histogram;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.DoubleStream;
import org.junit.jupiter.api.Test;

class PrometheusTextTest {
  @Test
  void rendersHelpAndTypeOncePerFamilyAndEscapesLabels() {
    String text =
        PrometheusText.render(
            Map.of(
                PrometheusText.withLabel("mosey_requests_total", "entry", "GET a\"b\\c\nd"),
                3.0,
                PrometheusText.withLabel("mosey_requests_total", "entry", "GET b"),
                4.5,
                "mosey_up",
                1.0,
                "mosey_load",
                Double.POSITIVE_INFINITY));
    assertThat(text)
        .isEqualTo(
            """
            # HELP mosey_load Reported load: runnable work divided by cores and speed.
            # TYPE mosey_load gauge
            mosey_load +Inf
            # HELP mosey_requests_total API requests from clients and other nodes, by route.
            # TYPE mosey_requests_total counter
            mosey_requests_total{entry="GET a\\"b\\\\c\\nd"} 3
            mosey_requests_total{entry="GET b"} 4.5
            # HELP mosey_up 1 while the daemon is running.
            # TYPE mosey_up gauge
            mosey_up 1
            """);
  }

  @Test
  void rendersHistogramWithCumulativeBucketsInOrder() {
    String name = "mosey_http_request_duration_seconds";
    Histogram histogram = new Histogram(name, "entry=\"GET a\"", 0.5, 2.5, 10);
    DoubleStream.of(-1, 0.5, 3, 11).forEach(histogram::observe);
    Map<String, Double> samples = new HashMap<>(histogram.samples());
    samples.putAll(new Histogram(name, "entry=\"PUT a\"", 0.0005).samples());

    assertThat(PrometheusText.render(samples).replace(name, "x").lines().skip(1))
        .containsExactly(
            "# TYPE x histogram",
            "x_bucket{entry=\"GET a\",le=\"0.5\"} 2",
            "x_bucket{entry=\"GET a\",le=\"2.5\"} 2",
            "x_bucket{entry=\"GET a\",le=\"10\"} 3",
            "x_bucket{entry=\"GET a\",le=\"+Inf\"} 4",
            "x_count{entry=\"GET a\"} 4",
            "x_sum{entry=\"GET a\"} 14.5",
            "x_bucket{entry=\"PUT a\",le=\"0.0005\"} 0",
            "x_bucket{entry=\"PUT a\",le=\"+Inf\"} 0",
            "x_count{entry=\"PUT a\"} 0",
            "x_sum{entry=\"PUT a\"} 0");
  }

  @Test
  void everyJvmMetricIsDescribedAndTyped() {
    assertThat(PrometheusText.render(JvmMetrics.sample()))
        .contains(
            "# TYPE jvm_gc_collection_seconds summary\n",
            "# TYPE process_cpu_seconds_total counter\n",
            "# TYPE jvm_memory_used_bytes gauge\n")
        .doesNotContain("Not described");
  }
}
