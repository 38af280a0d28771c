package dev.mosey.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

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
  private static final Pattern NAMED =
      Pattern.compile(
          "(?:from|import|import\\(|src=|href=) ?\"(?:\\./|/page/(?:[0-9a-f]+/)?)([^\"]+)\"");

  private final WebPage page = new WebPage();

  /**
   * The contents of every file reachable from index.html, by name, except third-party libraries.
   */
  private final Map<String, String> own = new TreeMap<>();

  private String text(String path) {
    HttpResponse response = page.response(path, null);
    assertThat(response.status().intValue()).as(path).isEqualTo(200);
    return ((HttpEntity.Strict) response.entity()).getData().utf8String();
  }

  @BeforeEach
  void readAll() {
    Deque<String> left = new ArrayDeque<>();
    own.put("index.html", text("/"));
    left.add("index.html");
    while (!left.isEmpty()) {
      NAMED
          .matcher(own.get(left.remove()))
          .results()
          .map(found -> found.group(1))
          .filter(name -> !own.containsKey(name))
          .distinct()
          .forEach(
              name -> {
                own.put(name, text(WebPage.FOLDER + name));
                left.add(name);
              });
    }
    assertThat(own).containsKeys("main.js", "style.css", "preact.js", "uplot.js", "uplot.css");
    own.keySet().removeIf(name -> name.startsWith("preact.") || name.startsWith("uplot."));
  }

  @Test
  void nothingRunsButItsOwnFilesAndNoTextBecomesMarkup() {
    String policy = page.response("/", null).getHeader("Content-Security-Policy").get().value();
    assertThat(policy)
        .contains("default-src 'none'")
        .contains("script-src 'self';")
        .contains("connect-src 'self';")
        .contains("frame-ancestors 'none'")
        .contains("require-trusted-types-for 'script'; trusted-types 'none'")
        .doesNotContain("unsafe", "*", "http:", "data:");
    assertThat(own.get("index.html"))
        .doesNotContainPattern("\\son[a-z]+=")
        .doesNotContain(" style=", "<style", "<script>");
    assertThat(own)
        .allSatisfy(
            (name, text) ->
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
  void nothingComesFromElsewhere() {
    own.remove("icon.svg"); // The SVG namespace is a URL.
    assertThat(own)
        .allSatisfy(
            (name, text) ->
                assertThat(text).doesNotContain("http://", "https://", "@import", "url("));
  }

  /** Otherwise the browser discovers the imports sequentially, one round trip per level. */
  @Test
  void allModulesAreAskedForAtOnce() {
    assertThat(own.keySet())
        .filteredOn(name -> name.endsWith(".js") && !name.equals("main.js"))
        .allSatisfy(name -> assertThat(own.get("index.html")).contains("/" + name + "\""));
  }

  @Test
  void whatThePageNamesIsAskedForOnce() {
    Matcher named = Pattern.compile("src=\"(/page/[0-9a-f]+/main.js)\"").matcher(text("/"));
    assertThat(named.find()).isTrue();
    assertThat(cacheControl(named.group(1))).contains("immutable");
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
  void theTokenStaysInTheTabAndGoesToThisNodeAlone() {
    assertThat(own.get("api.js")).contains("sessionStorage.setItem(", "fetch(API + path, ");
    own.put("api.js", own.get("api.js").replace("fetch(API + path, ", ""));
    assertThat(own)
        .allSatisfy(
            (name, text) ->
                assertThat(text)
                    .doesNotContain(
                        "fetch(", "XMLHttpRequest", "WebSocket", "localStorage", ".cookie"));
  }

  @Test
  void aBrowserThatHasAFileAlreadyIsSentNothing() {
    HttpResponse first = page.response("/page/main.js", null);
    String tag = first.getHeader("ETag").get().value();
    HttpResponse again = page.response("/page/main.js", tag);
    assertThat(again.status().intValue()).isEqualTo(304);
    assertThat(again.entity().isKnownEmpty()).isTrue();
    assertThat(page.response("/page/style.css", tag).status().intValue()).isEqualTo(200);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"none.js", "../gateway/interface.json", "", "main.js/", "WebPage.class", "a/b.js"})
  void whatIsNoneOfItsFilesIsNotFound(String name) {
    assertThatThrownBy(() -> page.response(WebPage.FOLDER + name, null))
        .isInstanceOf(ApiException.class)
        .hasMessageContaining("no such file: /page/" + name);
  }
}
