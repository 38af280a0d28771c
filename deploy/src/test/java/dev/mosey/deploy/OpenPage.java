package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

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
abstract class OpenPage {
  static Installation mosey;
  static Browser opened;
  static ChromeDriver browser;
  static String link;

  @BeforeAll
  static void openBrowser() {
    mosey = Installation.shared();
    opened = Browser.open(mosey.folder());
    browser = opened.driver();
    link = mosey.json("mon", "--web").path("url").asText();
  }

  @AfterAll
  static void end() {
    if (opened != null) {
      opened.close();
    }
    if (mosey != null) {
      mosey.close();
    }
  }

  @BeforeEach
  void openPage() {
    browser.get("about:blank");
    browser.get(link);
    sees(".link", "live");
  }

  /** Frees the few slots for the next test. */
  @AfterEach
  void endWhatRuns() {
    mosey.run("mosq", "cancel", "all");
  }

  /**
   * A Content Security Policy violation is a bug in the page, even though the browser blocked the
   * action.
   */
  @AfterEach
  void nothingWasRefusedAndNothingFailed() {
    assertThat(opened.faults()).isEmpty();
  }

  /** Returns the text of all elements that match the selector. */
  static String text(String selector) {
    return String.valueOf(
        browser.executeScript(
            "return [...document.querySelectorAll(arguments[0])].map(e => e.innerText).join('\\n')",
            selector));
  }

  static void sees(String selector, String text) {
    mosey.await("'" + text + "' in " + selector, () -> text(selector), seen -> seen.contains(text));
  }

  static String submit(String... words) {
    return mosey
        .run(
            Stream.concat(Stream.of("mosq", "submit", "-o", "quiet"), Stream.of(words))
                .toArray(String[]::new))
        .ok()
        .line();
  }

  /**
   * Waits until a new array occupies every slot. Jobs cancelled by the previous test may still hold
   * some at first.
   */
  static void takeAllSlots() {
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

  static String host(String id) {
    return mosey
        .await(
            id + " to run",
            () -> mosey.json("mosq", "show", id),
            job -> job.path("state").asText().equals("running"))
        .path("host")
        .asText();
  }

  static String node(String name) {
    return "[data-node='" + name + "']";
  }

  static void open(String place) {
    browser.executeScript("location.hash = arguments[0]", "#/" + place);
  }

  /** Finds a button by its label and presses it with the keyboard. */
  static void press(String name) {
    String find =
        "return [...document.querySelectorAll('button')].find(e => e.innerText === arguments[0])";
    typeInto("a button " + name, () -> browser.executeScript(find, name), Keys.ENTER);
  }

  /** Types into the first element that matches the selector, once that element accepts input. */
  static void type(String selector, CharSequence... keys) {
    String find = "return document.querySelector(arguments[0])";
    typeInto(selector, () -> browser.executeScript(find, selector), keys);
  }

  private static void typeInto(String what, Supplier<Object> found, CharSequence... keys) {
    mosey.await(
        what,
        () -> {
          try {
            if (found.get() instanceof WebElement element) {
              element.sendKeys(keys);
              return true;
            }
            return false;
          } catch (ElementNotInteractableException | StaleElementReferenceException notYet) {
            return false;
          }
        },
        isTyped -> isTyped);
  }
}
