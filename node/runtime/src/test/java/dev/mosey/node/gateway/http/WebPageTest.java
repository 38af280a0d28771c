package dev.mosey.node.gateway.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.route.ApiException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class WebPageTest {
  private static final Pattern FILE_REFERENCE =
      Pattern.compile(
          "(?:from|import|import\\(|src=|href=) ?\"(?:\\./|/page/(?:[0-9a-f]+/)?)([^\"]+)\"");

  private final WebPage page = new WebPage();

  /**
   * The contents of every file reachable from index.html, by name, except third-party libraries.
   */
  private final Map<String, String> pageFiles = new TreeMap<>();

  private String fetchText(String path) {
    HttpResponse response = page.response(path, null);
    assertThat(response.status().intValue()).as(path).isEqualTo(200);
    return ((HttpEntity.Strict) response.entity()).getData().utf8String();
  }

  @BeforeEach
  void readAll() {
    Deque<String> pendingFiles = new ArrayDeque<>();
    pageFiles.put("index.html", fetchText("/"));
    pendingFiles.add("index.html");
    while (!pendingFiles.isEmpty()) {
      FILE_REFERENCE
          .matcher(pageFiles.get(pendingFiles.remove()))
          .results()
          .map(match -> match.group(1))
          .filter(name -> !pageFiles.containsKey(name))
          .distinct()
          .forEach(name -> {
            pageFiles.put(name, fetchText(WebPage.ASSET_PREFIX + name));
            pendingFiles.add(name);
          });
    }
    assertThat(pageFiles)
        .containsKeys("main.js", "style.css", "preact.js", "uplot.js", "uplot.css");
    pageFiles.keySet().removeIf(name -> name.startsWith("preact.") || name.startsWith("uplot."));
  }

  @Test
  void forbidsInlineScriptsAndMarkupInjection() {
    String policy = page.response("/", null).getHeader("Content-Security-Policy").get().value();
    assertThat(policy)
        .contains("default-src 'none'")
        .contains("script-src 'self';")
        .contains("connect-src 'self';")
        .contains("frame-ancestors 'none'")
        .contains("require-trusted-types-for 'script'; trusted-types 'none'")
        .doesNotContain("unsafe", "*", "http:", "data:");
    assertThat(pageFiles.get("index.html"))
        .doesNotContainPattern("\\son[a-z]+=")
        .doesNotContain(" style=", "<style", "<script>");
    assertThat(pageFiles)
        .allSatisfy((name, text) ->
            assertThat(text)
                .doesNotContain(
                    "innerHTML",
                    "outerHTML",
                    "insertAdjacentHTML",
                    "document.write",
                    "eval(",
                    "new Function"));
  }

  @Test
  void loadsNoExternalResources() {
    pageFiles.remove("icon.svg"); // The SVG namespace is a URL.
    assertThat(pageFiles)
        .allSatisfy((name, text) ->
            assertThat(text).doesNotContain("http://", "https://", "@import", "url("));
  }

  /** Otherwise the browser discovers the imports sequentially, one round trip per level. */
  @Test
  void preloadsAllModules() {
    assertThat(pageFiles.keySet())
        .filteredOn(name -> name.endsWith(".js") && !name.equals("main.js"))
        .allSatisfy(name -> assertThat(pageFiles.get("index.html")).contains("/" + name + "\""));
  }

  @Test
  void cachesOnlyVersionedFilesAsImmutable() {
    Matcher matcher = Pattern.compile("src=\"(/page/[0-9a-f]+/main.js)\"").matcher(fetchText("/"));
    assertThat(matcher.find()).isTrue();
    assertThat(cacheControl(matcher.group(1))).contains("immutable");
    assertThat(cacheControl("/")).isEqualTo("no-cache");
    assertThat(cacheControl("/page/main.js")).isEqualTo("no-cache");
    assertThat(cacheControl("/page/0123/main.js"))
        .as("a file of another version")
        .isEqualTo("no-cache");
  }

  private String cacheControl(String path) {
    return page.response(path, null).getHeader("Cache-Control").get().value();
  }

  @Test
  void keepsTokenInSessionStorageAndFetchesOnlyFromApi() {
    assertThat(pageFiles.get("api.js")).contains("sessionStorage.setItem(", "fetch(API + path, ");
    pageFiles.put("api.js", pageFiles.get("api.js").replace("fetch(API + path, ", ""));
    assertThat(pageFiles)
        .allSatisfy((name, text) ->
            assertThat(text)
                .doesNotContain(
                    "fetch(", "XMLHttpRequest", "WebSocket", "localStorage", ".cookie"));
  }

  @Test
  void returnsNotModifiedForMatchingEtag() {
    HttpResponse first = page.response("/page/main.js", null);
    String etag = first.getHeader("ETag").get().value();
    HttpResponse revalidated = page.response("/page/main.js", etag);
    assertThat(revalidated.status().intValue()).isEqualTo(304);
    assertThat(revalidated.entity().isKnownEmpty()).isTrue();
    assertThat(page.response("/page/style.css", etag).status().intValue()).isEqualTo(200);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "none.js",
        "../gateway/route/schema/job.json",
        "",
        "main.js/",
        "WebPage.class",
        "a/b.js"
      })
  void rejectsUnknownFiles(String name) {
    assertThatThrownBy(() -> page.response(WebPage.ASSET_PREFIX + name, null))
        .isInstanceOf(ApiException.class)
        .hasMessageContaining("no such file: /page/" + name);
  }
}
