package dev.mosey.node.gateway.http;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.zip.GZIPInputStream;
import org.apache.pekko.http.javadsl.model.ContentType;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CompressionTest {
  private static HttpResponse response(ContentType type, int bytes) {
    return HttpResponse.create()
        .withEntity(
            HttpEntities.create(type, "a".repeat(bytes).getBytes(StandardCharsets.US_ASCII)));
  }

  @Test
  void largeJsonRoundTripsThroughGzip() throws IOException {
    HttpResponse json = response(ContentTypes.APPLICATION_JSON, 100_000);
    HttpResponse compressed = Compression.maybeCompress(json, "gzip, deflate, br");
    assertThat(compressed.getHeader("Content-Encoding").get().value()).isEqualTo("gzip");
    assertThat(compressed.entity().getContentType()).isEqualTo(ContentTypes.APPLICATION_JSON);
    byte[] bytes = ((HttpEntity.Strict) compressed.entity()).getData().toArray();
    assertThat(bytes).hasSizeLessThan(1_000);
    assertThat(new GZIPInputStream(new ByteArrayInputStream(bytes)).readAllBytes())
        .isEqualTo(((HttpEntity.Strict) json.entity()).getData().toArray());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      nullValues = "-",
      value = {
        "gzip                  | true",
        "deflate, gzip;q=0.5   | true",
        "gzip;q=0              | false",
        "gzip;q=0.0, br        | false",
        "x-gzip                | false",
        "identity              | false",
        "-                     | false"
      })
  void honorsAcceptEncoding(String acceptEncoding, boolean isCompressed) {
    HttpResponse json = response(ContentTypes.APPLICATION_JSON, 100_000);
    assertThat(Compression.maybeCompress(json, acceptEncoding) != json).isEqualTo(isCompressed);
  }

  @Test
  void skipsBinaryAndSmallResponses() {
    HttpResponse binary = response(ContentTypes.APPLICATION_OCTET_STREAM, 100_000);
    assertThat(Compression.maybeCompress(binary, "gzip")).isSameAs(binary);
    HttpResponse small = response(ContentTypes.APPLICATION_JSON, 100);
    assertThat(Compression.maybeCompress(small, "gzip")).isSameAs(small);
  }
}
