import java.io.File;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import javax.xml.parsers.DocumentBuilderFactory;
import org.w3c.dom.Element;
import org.w3c.dom.NodeList;

/** Lists the skipped tests of all modules by reason, at the end of {@code mvn verify}. */
final class SkippedTests {
  private final Map<String, List<String>> classesByReason = new TreeMap<>();
  private final Instant buildStart;
  private int testCount;

  private SkippedTests(Instant buildStart) {
    this.buildStart = buildStart;
  }

  /** Reads the reports below the working directory that are newer than the given ISO 8601 time. */
  public static void main(String[] args) throws Exception {
    SkippedTests tests = new SkippedTests(Instant.parse(args[0]));
    tests.search(new File("."));
    tests.print();
  }

  private void search(File directory) throws Exception {
    for (String plugin : List.of("surefire", "failsafe")) {
      for (File report : list(new File(directory, "target/" + plugin + "-reports"))) {
        if (report.getName().startsWith("TEST-")
            && report.lastModified() >= buildStart.toEpochMilli()) {
          read(report);
        }
      }
    }
    for (File child : list(directory)) {
      if (child.isDirectory() && !child.getName().matches("target|src|\\..*")) {
        search(child);
      }
    }
  }

  private static List<File> list(File directory) {
    File[] files = directory.listFiles();
    return files == null ? List.of() : List.of(files);
  }

  private void read(File report) throws Exception {
    NodeList tests =
        DocumentBuilderFactory.newInstance()
            .newDocumentBuilder()
            .parse(report)
            .getElementsByTagName("testcase");
    testCount += tests.getLength();
    for (int i = 0; i < tests.getLength(); i++) {
      Element test = (Element) tests.item(i);
      if (test.getElementsByTagName("skipped").item(0) instanceof Element skipped) {
        classesByReason
            .computeIfAbsent(reasonOf(skipped), _ -> new ArrayList<>())
            .add(test.getAttribute("classname").replaceFirst(".*\\.", ""));
      }
    }
  }

  private static String reasonOf(Element skipped) {
    String text = skipped.getAttribute("message") + "\n" + skipped.getTextContent();
    return text.strip()
        .lines()
        .findFirst()
        .orElse("no reason given")
        .replaceFirst("^(\\S+Exception: )?(Assumption failed: )?", "");
  }

  private void print() {
    int skippedCount = classesByReason.values().stream().mapToInt(List::size).sum();
    System.out.printf("Skipped %d of %d tests.%n", skippedCount, testCount);
    classesByReason.forEach((reason, classes) ->
        System.out.printf(
            "%5d  %s (%s)%n", classes.size(), reason, String.join(", ", new TreeSet<>(classes))));
  }
}
