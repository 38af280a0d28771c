package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.openqa.selenium.Keys;
import org.openqa.selenium.WebElement;
import org.openqa.selenium.interactions.Actions;

/**
 * Tests the web page's accessibility: screen readers, keyboard navigation, contrast and phone
 * screens.
 */
@ResourceLock(Installation.SHARED_CLUSTER_LOCK)
class PageAccessibilityIT extends WebPageTestSupport {
  /** The roles that need an accessible name. */
  private static final Set<String> ROLES_NEEDING_NAME =
      Set.of(
          "button",
          "link",
          "textbox",
          "searchbox",
          "spinbutton",
          "radio",
          "checkbox",
          "combobox",
          "progressbar",
          "radiogroup",
          "image",
          "img",
          "meter",
          "dialog",
          "application",
          "toolbar",
          "region",
          "navigation");

  /** Populates every view and runs the check on each. */
  private static void checkEveryView(Runnable check) {
    String runningId = submit("--", "sh", "-c", "echo out; echo err >&2; sleep 100");
    awaitHost(runningId);
    submit("--name", "broken", "--", "false");
    awaitText(".jobs", "broken");
    submit("--array", "1-500", "--", "sleep", "100");
    submit("--name", "later", "--", "true");
    String array = submit("--hold", "--array", "1-9", "--", "true");
    awaitText(".jobs", "later");
    check.run();
    for (Map.Entry<String, String> list :
        List.of(
            Map.entry("processes", "Running"),
            Map.entry("queue", "Waiting"),
            Map.entry("moves", "Migrations"),
            Map.entry("ended", "Finished"))) {
      navigateTo(list.getKey());
      awaitText("main h1, [aria-pressed=true]", list.getValue());
      check.run();
    }
    type("thead input", Keys.SPACE);
    awaitText(".bulk", "selected");
    check.run();
    navigateTo("node/alpha");
    awaitText(".meters", "load");
    check.run();
    navigateTo("job/" + array);
    awaitText(".elements", "9 held");
    check.run();
    navigateTo("job/" + runningId);
    awaitText(".stderr h2", "stderr");
    // Off-screen lines are not laid out, so they have no text.
    browser.executeScript("document.querySelector('.stderr').scrollIntoView()");
    awaitText(".stderr .text", "err");
    check.run();
    press("Submit");
    awaitText("dialog", "Command");
    check.run();
  }

  private static List<?> accessibilityTree() {
    return (List<?>)
        browser.executeCdpCommand("Accessibility.getFullAXTree", Map.of()).get("nodes");
  }

  private static Object value(Map<?, ?> node, String field) {
    return node.get(field) instanceof Map<?, ?> property ? property.get("value") : null;
  }

  private static boolean isFocusable(Map<?, ?> node) {
    return node.get("properties") instanceof List<?> properties
        && properties.stream()
            .map(Map.class::cast)
            .anyMatch(property ->
                "focusable".equals(property.get("name")) && isTrue(value(property, "value")));
  }

  private static boolean isTrue(Object value) {
    return Boolean.TRUE.equals(value);
  }

  @Test
  void controlsHaveAccessibleNames() {
    checkEveryView(() -> {
      Set<String> unnamedRoles = new TreeSet<>();
      Set<String> roles = new TreeSet<>();
      for (Object entry : accessibilityTree()) {
        Map<?, ?> node = (Map<?, ?>) entry;
        String role = Objects.toString(value(node, "role"), "none");
        if (isTrue(node.get("ignored")) || role.equals("RootWebArea")) {
          continue;
        }
        roles.add(role);
        if ((ROLES_NEEDING_NAME.contains(role) || isFocusable(node))
            && Objects.toString(value(node, "name"), "").isBlank()) {
          unnamedRoles.add(role);
        }
      }
      assertThat(unnamedRoles).as(browser.getCurrentUrl()).isEmpty();
      if (!roles.contains("dialog")) {
        assertThat(roles).contains("banner", "navigation", "main", "heading", "status");
      }
    });
  }

  /** A script that lists text with a contrast ratio below 4.5:1, or below 3:1 for large text. */
  private static final String FIND_LOW_CONTRAST =
      """
      const numbers = (colour) => {
        const [r, g, b, alpha = 1] = colour.match(/[\\d.]+/g).map(Number);
        const most = colour.startsWith("rgb") ? 1 : 255;
        return [r * most, g * most, b * most, alpha];
      };
      const over = (top, below) => [0, 1, 2].map((i) => top[i] * top[3] + below[i] * (1 - top[3]));
      const light = (colour) => colour.slice(0, 3).map((c) => c / 255)
        .map((c) => c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4)
        .reduce((sum, c, i) => sum + c * [0.2126, 0.7152, 0.0722][i], 0);
      const behind = (element) => {
        if (!element) { return [255, 255, 255]; }
        const ground = numbers(getComputedStyle(element).backgroundColor);
        return ground[3] === 1 ? ground : over(ground, behind(element.parentElement));
      };
      const strength = (element) => element
        ? Number(getComputedStyle(element).opacity) * strength(element.parentElement) : 1;
      const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), faint = [];
      while (walker.nextNode()) {
        const text = walker.currentNode.data.trim(), element = walker.currentNode.parentElement;
        if (!text || !element.checkVisibility({ visibilityProperty: true })) { continue; }
        const style = getComputedStyle(element), ink = numbers(style.color);
        const ground = behind(element);
        ink[3] *= strength(element);
        const [one, other] = [light(over(ink, ground)), light(ground)].sort((a, b) => b - a);
        const contrast = (one + 0.05) / (other + 0.05), size = parseFloat(style.fontSize);
        const large = size >= 24 || size >= 18.6 && style.fontWeight >= 700;
        if (contrast < (large ? 3 : 4.5)) {
          faint.push(`${text.slice(0, 30)} (${element.className}): ${contrast.toFixed(2)}`);
        }
      }
      return [...new Set(faint)];
      """;

  @Test
  void textHasEnoughContrastInLightAndDarkThemes() {
    checkEveryView(() -> {
      for (String scheme : List.of("light", "dark")) {
        setColourScheme(scheme);
        assertThat((List<?>) browser.executeScript(FIND_LOW_CONTRAST))
            .as("%s, %s", browser.getCurrentUrl(), scheme)
            .isEmpty();
      }
    });
  }

  /** A script that lists elements that overflow the right edge, wrap or are too small to tap. */
  private static final String FIND_LAYOUT_PROBLEMS =
      """
      const awkward = [];
      if (document.documentElement.scrollWidth > document.documentElement.clientWidth) {
        awkward.push("wider than the screen: " + [...document.querySelectorAll("body *")]
          .filter((one) => one.getBoundingClientRect().right > innerWidth + 1)
          .filter((one) => !one.closest(".scroll"))
          .map((one) => one.tagName + "." + one.className).slice(0, 5));
      }
      for (const button of document.querySelectorAll("button")) {
        const { width, height } = button.getBoundingClientRect();
        if (width > 0 && Math.min(width, height) < 24) {
          awkward.push("small: " + button.innerText);
        }
      }
      for (const value of document.querySelectorAll("td.id a, td .badge")) {
        const boxes = value.getClientRects();
        if (boxes.length !== 1 || boxes[0].right > document.documentElement.clientWidth) {
          awkward.push("wrapped or off screen: " + value.innerText);
        }
      }
      return awkward;
      """;

  @Test
  void fitsPhoneScreen() {
    setViewport(360, 740);
    checkEveryView(() ->
        assertThat((List<?>) browser.executeScript(FIND_LAYOUT_PROBLEMS))
            .as(browser.getCurrentUrl())
            .isEmpty());
  }

  /** Sends a key to the focused element. */
  private static void pressKey(Keys key) {
    new Actions(browser).sendKeys(key).perform();
  }

  @Test
  void keepsKeyboardFocusAcrossUpdates() {
    occupyAllSlots();
    submit("--name", "first", "--", "true");
    awaitText(".jobs", "first");
    browser.executeScript(
        "[...document.querySelectorAll('.jobs a')].find(e => e.innerText === 'first').focus()");
    submit("--name", "urgent", "--priority", "3", "--", "true");
    awaitText(".jobs", "urgent");
    WebElement focusedElement = browser.switchTo().activeElement();
    assertThat(focusedElement.getText()).isEqualTo("first");
    pressKey(Keys.ENTER);
    awaitText("h1", "first");
    press("Cancel");
    awaitText("dialog", "Cancel");
    pressKey(Keys.ESCAPE);
    mosey.await(
        "the dialog to close",
        () -> browser.switchTo().activeElement().getText(),
        text -> text.equals("Cancel"));
  }
}
