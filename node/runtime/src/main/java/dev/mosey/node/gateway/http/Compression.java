package dev.mosey.node.gateway.http;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.regex.Pattern;
import java.util.zip.Deflater;
import java.util.zip.GZIPOutputStream;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;
import org.apache.pekko.util.ByteString;

/**
 * Compresses large text responses for clients that accept gzip. This shrinks a list of ten thousand
 * tasks, which browsers request repeatedly, to a tenth of its size.
 */
final class Compression {
  /** Smaller responses fit into a few packets without compression. */
  private static final int BYTES_MIN = 4096;

  private static final Pattern GZIP =
      Pattern.compile("(?:^|,)\\s*gzip\\s*(?:,|$|;(?!\\s*q=0(?:\\.0*)?\\s*(?:,|$)))");

  private Compression() {}

  /**
   * Compresses the response if the client accepts gzip and the body is large and compressible.
   *
   * @param acceptEncoding the request's {@code Accept-Encoding} header, or null
   */
  static HttpResponse maybeCompress(HttpResponse response, String acceptEncoding) {
    boolean acceptsGzip = acceptEncoding != null && GZIP.matcher(acceptEncoding).find();
    if (!acceptsGzip
        || !(response.entity() instanceof HttpEntity.Strict entity)
        || entity.getData().size() < BYTES_MIN
        || !entity.getContentType().mediaType().isCompressible()) {
      return response;
    }
    return response
        .addHeader(RawHeader.create("Content-Encoding", "gzip"))
        .addHeader(RawHeader.create("Vary", "Accept-Encoding"))
        .withEntity(HttpEntities.create(entity.getContentType(), gzip(entity.getData())));
  }

  private static byte[] gzip(ByteString text) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream(text.size() / 8);
    try (GZIPOutputStream out = new FastGzipOutputStream(bytes)) {
      out.write(text.toArrayUnsafe());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return bytes.toByteArray();
  }

  private static final class FastGzipOutputStream extends GZIPOutputStream {
    FastGzipOutputStream(ByteArrayOutputStream out) throws IOException {
      super(out, 8192);
      def.setLevel(Deflater.BEST_SPEED);
    }
  }
}
