package dev.mosey.node.gateway;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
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
  static final String FOLDER = "/page/";

  private static final String OWN = "/dev/mosey/node/page/";
  private static final String INDEX = "index.html";

  /** Maps the name under which a library file is imported to its WebJar and path. */
  private static final Map<String, String> LIBRARIES =
      Map.of(
          "preact.js", "preact dist/preact.module.js",
          "uplot.js", "uplot dist/uPlot.esm.js",
          "uplot.css", "uplot dist/uPlot.min.css");

  /** Matches an asset name with an optional version prefix. */
  private static final Pattern NAME =
      Pattern.compile("(?:([0-9a-f]+)/)?([a-z]+\\.(?:html|js|css|svg))");

  private static final Pattern NAMED = Pattern.compile("\"" + FOLDER + "([^\"]+)\"");

  private static final Map<String, ContentType> TYPES =
      Map.of(
          "html", ContentTypes.TEXT_HTML_UTF8,
          "js", ContentTypes.parse("text/javascript; charset=UTF-8"),
          "css", ContentTypes.parse("text/css; charset=UTF-8"),
          "svg", ContentTypes.parse("image/svg+xml"));

  private static final String POLICY =
      "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self';"
          + " img-src 'self' blob:; base-uri 'none'; form-action 'none'; frame-ancestors 'none';"
          + " require-trusted-types-for 'script'; trusted-types 'none'";

  private static final List<HttpHeader> HEADERS =
      List.of(
          RawHeader.create("Content-Security-Policy", POLICY),
          RawHeader.create("X-Content-Type-Options", "nosniff"),
          RawHeader.create("X-Frame-Options", "DENY"),
          RawHeader.create("Referrer-Policy", "no-referrer"),
          RawHeader.create("Cross-Origin-Opener-Policy", "same-origin"),
          RawHeader.create("Cross-Origin-Resource-Policy", "same-origin"));

  private static final HttpHeader ASK_AGAIN = RawHeader.create("Cache-Control", "no-cache");
  private static final HttpHeader KEEP =
      RawHeader.create("Cache-Control", "max-age=31536000, immutable");

  private record Part(byte[] bytes, ContentType type, String tag) {
    Part(byte[] bytes, String name) {
      this(bytes, TYPES.get(name.substring(name.indexOf('.') + 1)), '"' + digest(bytes) + '"');
    }
  }

  private final Map<String, Part> parts = new ConcurrentHashMap<>();
  private Part index;

  /** A hash of all assets that the page references; null until the page is first requested. */
  private volatile String version;

  /** Returns true if the path refers to the page or one of its assets. */
  public static boolean isFor(String path) {
    return path.equals("/") || path.startsWith(FOLDER);
  }

  /**
   * Serves the page or an asset.
   *
   * @param path a path that {@link #isFor} accepts
   * @param known the ETag of the browser's cached copy, or null
   * @throws ApiException 404 if there is no such file
   */
  public HttpResponse response(String path, String known) {
    Matcher name = NAME.matcher(path.equals("/") ? INDEX : path.substring(FOLDER.length()));
    Part part = name.matches() ? part(name.group(2)) : null;
    if (part == null) {
      throw ApiException.notFound("no such file: " + path, "open / for the web page");
    }
    boolean lasts = name.group(1) != null && name.group(1).equals(version);
    HttpResponse answer =
        HttpResponse.create()
            .addHeaders(HEADERS)
            .addHeader(lasts ? KEEP : ASK_AGAIN)
            .addHeader(RawHeader.create("ETag", part.tag()));
    return part.tag().equals(known)
        ? answer.withStatus(StatusCodes.NOT_MODIFIED)
        : answer.withEntity(HttpEntities.create(part.type(), part.bytes()));
  }

  /** Returns the asset, or null if it does not exist. */
  private Part part(String name) {
    return name.equals(INDEX) ? index() : parts.computeIfAbsent(name, WebPage::load);
  }

  private synchronized Part index() {
    if (index == null) {
      String text = new String(load(INDEX).bytes(), StandardCharsets.UTF_8);
      StringBuilder tags = new StringBuilder();
      NAMED.matcher(text).results().forEach(named -> tags.append(part(named.group(1)).tag()));
      version = digest(tags.toString().getBytes(StandardCharsets.UTF_8));
      String versioned = NAMED.matcher(text).replaceAll('"' + FOLDER + version + "/$1\"");
      index = new Part(versioned.getBytes(StandardCharsets.UTF_8), INDEX);
    }
    return index;
  }

  private static Part load(String name) {
    try (InputStream in = WebPage.class.getResourceAsStream(place(name))) {
      if (in == null) {
        return null;
      }
      return new Part(in.readAllBytes(), name);
    } catch (IOException damaged) {
      throw new UncheckedIOException(damaged);
    }
  }

  private static String digest(byte[] bytes) {
    try {
      byte[] digest = MessageDigest.getInstance("SHA-256").digest(bytes);
      return HexFormat.of().formatHex(digest, 0, 12);
    } catch (NoSuchAlgorithmException impossible) {
      throw new IllegalStateException(impossible);
    }
  }

  private static String place(String name) throws IOException {
    String library = LIBRARIES.get(name);
    if (library == null) {
      return OWN + name;
    }
    String[] words = library.split(" ");
    return "/META-INF/resources/webjars/%s/%s/%s".formatted(words[0], version(words[0]), words[1]);
  }

  /** Reads a library's version from its JAR, so that the version is specified only in the POM. */
  private static String version(String library) throws IOException {
    String about = "/META-INF/maven/org.webjars.npm/" + library + "/pom.properties";
    Properties properties = new Properties();
    try (InputStream in = WebPage.class.getResourceAsStream(about)) {
      if (in != null) {
        properties.load(in);
      }
    }
    return properties.getProperty("version");
  }
}
