package dev.mosey.node.gateway.http;

import dev.mosey.node.route.ApiException;
import dev.mosey.protocol.id.Sha256;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.pekko.http.javadsl.model.ContentType;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpHeader;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.StatusCodes;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;

/**
 * Serves the cluster's web page: small files, unchanged from the source tree, and the libraries
 * that they import. The files are public. The page's data requires the token, which the page reads
 * from the URL fragment and sends only to the API. The content security policy allows only scripts
 * from this node and requests to this node, and forbids turning text into markup.
 *
 * <p>Asset URLs contain a content hash, so a browser fetches each version only once.
 */
public final class WebPage {
  /** The URL prefix of the assets. The page itself is served at the root. */
  static final String ASSET_PREFIX = "/page/";

  private static final String RESOURCE_DIRECTORY = "/dev/mosey/node/page/";
  private static final String INDEX = "index.html";

  /** Maps the name under which a library file is imported to its WebJar and path. */
  private static final Map<String, String> LIBRARIES =
      Map.of(
          "preact.js", "preact dist/preact.module.js",
          "uplot.js", "uplot dist/uPlot.esm.js",
          "uplot.css", "uplot dist/uPlot.min.css");

  /** Matches an asset name with an optional version prefix. */
  private static final Pattern ASSET_NAME =
      Pattern.compile("(?:([0-9a-f]+)/)?([a-z]+\\.(?:html|js|css|svg))");

  private static final Pattern ASSET_REFERENCE =
      Pattern.compile("\"" + ASSET_PREFIX + "([^\"]+)\"");

  private static final Map<String, ContentType> CONTENT_TYPES =
      Map.of(
          "html", ContentTypes.TEXT_HTML_UTF8,
          "js", ContentTypes.parse("text/javascript; charset=UTF-8"),
          "css", ContentTypes.parse("text/css; charset=UTF-8"),
          "svg", ContentTypes.parse("image/svg+xml"));

  private static final String CONTENT_SECURITY_POLICY =
      "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self';"
          + " img-src 'self' blob:; base-uri 'none'; form-action 'none'; frame-ancestors 'none';"
          + " require-trusted-types-for 'script'; trusted-types 'none'";

  private static final List<HttpHeader> HEADERS =
      List.of(
          RawHeader.create("Content-Security-Policy", CONTENT_SECURITY_POLICY),
          RawHeader.create("X-Content-Type-Options", "nosniff"),
          RawHeader.create("X-Frame-Options", "DENY"),
          RawHeader.create("Referrer-Policy", "no-referrer"),
          RawHeader.create("Cross-Origin-Opener-Policy", "same-origin"),
          RawHeader.create("Cross-Origin-Resource-Policy", "same-origin"));

  private static final HttpHeader NO_CACHE = RawHeader.create("Cache-Control", "no-cache");
  private static final HttpHeader CACHE_FOREVER =
      RawHeader.create("Cache-Control", "max-age=31536000, immutable");

  private record Asset(byte[] bytes, ContentType type, String etag) {
    Asset(byte[] bytes, String name) {
      this(
          bytes,
          CONTENT_TYPES.get(name.substring(name.indexOf('.') + 1)),
          '"' + digest(bytes) + '"');
    }
  }

  private final Map<String, Asset> assets = new ConcurrentHashMap<>();
  private Asset index;

  /** A hash of all assets that the page references; null until the page is first requested. */
  private volatile String version;

  /** Returns true if the path refers to the page or one of its assets. */
  public static boolean handles(String path) {
    return path.equals("/") || path.startsWith(ASSET_PREFIX);
  }

  /**
   * Serves the page or an asset.
   *
   * @param path a path that {@link #handles} accepts
   * @param ifNoneMatch the ETag of the browser's cached copy, or null
   * @throws ApiException 404 if there is no such file
   */
  public HttpResponse response(String path, String ifNoneMatch) {
    Matcher matcher =
        ASSET_NAME.matcher(path.equals("/") ? INDEX : path.substring(ASSET_PREFIX.length()));
    Asset asset = matcher.matches() ? findAsset(matcher.group(2)) : null;
    if (asset == null) {
      throw ApiException.notFound("no such file: " + path, "open / for the web page");
    }
    boolean isImmutable = matcher.group(1) != null && matcher.group(1).equals(version);
    HttpResponse response =
        HttpResponse.create()
            .addHeaders(HEADERS)
            .addHeader(isImmutable ? CACHE_FOREVER : NO_CACHE)
            .addHeader(RawHeader.create("ETag", asset.etag()));
    return asset.etag().equals(ifNoneMatch)
        ? response.withStatus(StatusCodes.NOT_MODIFIED)
        : response.withEntity(HttpEntities.create(asset.type(), asset.bytes()));
  }

  /** Returns the asset, or null if it does not exist. */
  private Asset findAsset(String name) {
    return name.equals(INDEX) ? index() : assets.computeIfAbsent(name, WebPage::load);
  }

  private synchronized Asset index() {
    if (index == null) {
      String text = new String(load(INDEX).bytes(), StandardCharsets.UTF_8);
      StringBuilder etags = new StringBuilder();
      ASSET_REFERENCE
          .matcher(text)
          .results()
          .forEach(reference -> etags.append(findAsset(reference.group(1)).etag()));
      version = digest(etags.toString().getBytes(StandardCharsets.UTF_8));
      String versionedHtml =
          ASSET_REFERENCE.matcher(text).replaceAll('"' + ASSET_PREFIX + version + "/$1\"");
      index = new Asset(versionedHtml.getBytes(StandardCharsets.UTF_8), INDEX);
    }
    return index;
  }

  private static Asset load(String name) {
    try (InputStream in = WebPage.class.getResourceAsStream(resourcePath(name))) {
      if (in == null) {
        return null;
      }
      return new Asset(in.readAllBytes(), name);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String digest(byte[] bytes) {
    byte[] digest = Sha256.newDigest().digest(bytes);
    return HexFormat.of().formatHex(digest, 0, 12);
  }

  private static String resourcePath(String name) throws IOException {
    String library = LIBRARIES.get(name);
    if (library == null) {
      return RESOURCE_DIRECTORY + name;
    }
    String[] fields = library.split(" ");
    return "/META-INF/resources/webjars/%s/%s/%s"
        .formatted(fields[0], libraryVersion(fields[0]), fields[1]);
  }

  /** Reads a library's version from its JAR, so that the version is specified only in the POM. */
  private static String libraryVersion(String library) throws IOException {
    String propertiesPath = "/META-INF/maven/org.webjars.npm/" + library + "/pom.properties";
    Properties properties = new Properties();
    try (InputStream in = WebPage.class.getResourceAsStream(propertiesPath)) {
      if (in != null) {
        properties.load(in);
      }
    }
    return properties.getProperty("version");
  }
}
