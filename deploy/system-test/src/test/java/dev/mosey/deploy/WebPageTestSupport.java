package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.openqa.selenium.ElementNotInteractableException;
import org.openqa.selenium.Keys;
import org.openqa.selenium.StaleElementReferenceException;
import org.openqa.selenium.WebElement;
import org.openqa.selenium.chrome.ChromeDriver;

/** Base class for tests that open the shared cluster's web page in a real browser. */
abstract class WebPageTestSupport {
  static Installation mosey;
  static Browser session;
  static ChromeDriver browser;
  static String pageUrl;

  @BeforeAll
  static void openBrowser() {
    mosey = Installation.shared();
    session = Browser.open(mosey.folder());
    browser = session.driver();
    pageUrl = mosey.json("mon", "--web").path("url").asText();
  }

  @AfterAll
  static void closeBrowser() {
    if (session != null) {
      session.close();
    }
    if (mosey != null) {
      mosey.close();
    }
  }

  @BeforeEach
  void openPage() {
    browser.get("about:blank");
    browser.get(pageUrl);
    awaitText(".link", "live");
  }

  /** Frees the few slots for the next test. */
  @AfterEach
  void cancelAllJobs() {
    mosey.run("mosq", "cancel", "all");
  }

  /**
   * A Content Security Policy violation is a bug in the page, even though the browser blocked the
   * action.
   */
  @AfterEach
  void assertNoScriptErrors() {
    assertThat(session.scriptErrors()).isEmpty();
  }

  @AfterEach
  void resetEmulation() {
    browser.executeCdpCommand("Emulation.clearDeviceMetricsOverride", Map.of());
    browser.executeCdpCommand("Emulation.setEmulatedMedia", Map.of("features", List.of()));
  }

  static void setColourScheme(String scheme) {
    Map<String, String> mediaFeature = Map.of("name", "prefers-color-scheme", "value", scheme);
    browser.executeCdpCommand(
        "Emulation.setEmulatedMedia", Map.of("features", List.of(mediaFeature)));
  }

  static void setViewport(int width, int height) {
    browser.executeCdpCommand(
        "Emulation.setDeviceMetricsOverride",
        Map.of("width", width, "height", height, "deviceScaleFactor", 1, "mobile", width < 600));
  }

  /** Returns the text of all elements that match the selector. */
  static String text(String selector) {
    return String.valueOf(
        browser.executeScript(
            "return [...document.querySelectorAll(arguments[0])].map(e => e.innerText).join('\\n')",
            selector));
  }

  static void awaitText(String selector, String text) {
    mosey.await(
        "'" + text + "' in " + selector, () -> text(selector), actual -> actual.contains(text));
  }

  static String submit(String... arguments) {
    return mosey
        .run(
            Stream.concat(Stream.of("mosq", "submit", "-o", "quiet"), Stream.of(arguments))
                .toArray(String[]::new))
        .ok()
        .line();
  }

  /**
   * Waits until a new array occupies every slot. Jobs cancelled by the previous test may still hold
   * some at first.
   */
  static void occupyAllSlots() {
    String id = submit("--array", "1-500", "--", "sleep", "1000");
    int slots =
        mosey
            .json("mosctl", "status")
            .path("items")
            .valueStream()
            .mapToInt(node -> node.path("slots").asInt())
            .sum();
    mosey.await(
        slots + " tasks of " + id + " to run",
        () -> mosey.json("mosq", "show", id).path("tasks"),
        tasks -> tasks.path("running").asInt() == slots);
  }

  static String awaitHost(String id) {
    return mosey
        .await(
            id + " to run",
            () -> mosey.json("mosq", "show", id),
            job -> job.path("state").asText().equals("running"))
        .path("host")
        .asText();
  }

  static String nodeSelector(String name) {
    return "[data-node='" + name + "']";
  }

  static String rowSelector(String id) {
    return "tr[data-id='" + id + "']";
  }

  /** Waits until exactly these actions are offered. */
  static void awaitActions(String... names) {
    mosey.await(
        "the actions " + List.of(names),
        () -> text(".actions button"),
        String.join("\n", names)::equals);
  }

  static void navigateTo(String route) {
    browser.executeScript("location.hash = arguments[0]", "#/" + route);
  }

  /** Finds a button by its label and presses it with the keyboard. */
  static void press(String name) {
    String findScript =
        "return [...document.querySelectorAll('button')].find(e => e.innerText === arguments[0])";
    typeInto("a button " + name, () -> browser.executeScript(findScript, name), Keys.ENTER);
  }

  /** Types into the first element that matches the selector, once that element accepts input. */
  static void type(String selector, CharSequence... keys) {
    String findScript = "return document.querySelector(arguments[0])";
    typeInto(selector, () -> browser.executeScript(findScript, selector), keys);
  }

  private static void typeInto(String description, Supplier<Object> locator, CharSequence... keys) {
    mosey.await(
        description,
        () -> {
          try {
            if (locator.get() instanceof WebElement element) {
              element.sendKeys(keys);
              return true;
            }
            return false;
          } catch (ElementNotInteractableException | StaleElementReferenceException e) {
            return false;
          }
        },
        isTyped -> isTyped);
  }
}
