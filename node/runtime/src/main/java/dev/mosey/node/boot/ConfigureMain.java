package dev.mosey.node.boot;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.ConfigProblems.Problem;
import dev.mosey.node.config.ConfigText;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.SettingsLoader;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.protocol.text.NotText;
import dev.mosey.protocol.text.SavedText;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Reads and edits a user's configuration file on behalf of {@code setpe}, {@code mosconf} and
 * {@code mosixd}, which cannot parse node settings themselves. It reads one JSON request from
 * stdin:
 *
 * <pre>{@code
 * {"file": PATH?, "key_dir": PATH?, "get": [KEY...], "set": {KEY: TEXT | [TEXT...]}}
 * }</pre>
 *
 * <p>The response on stdout has the fields {@code file}, {@code exists}, {@code changed} and {@code
 * values}, and the {@code faults} and {@code warnings} that {@code mos_checkconf} would report. For
 * each requested or updated key, {@code values} has the {@code value} according to the file, the
 * {@code default}, whether the file has {@code set} the key, and any environment {@code variable}
 * that overrides it.
 *
 * <p>The file is replaced atomically, and only if the result is valid. Values and validation ignore
 * the {@code MOSD_...} environment variables, because they are not part of the file.
 */
public final class ConfigureMain {
  private final Map<String, String> environment;

  private ConfigureMain(Map<String, String> environment) {
    this.environment = environment;
  }

  /** Handles one request and exits. */
  public static void main(String[] arguments) throws IOException {
    run(System.getenv(), System.in, System.out);
    System.out.flush();
    Runtime.getRuntime().halt(0);
  }

  static void run(Map<String, String> environment, InputStream in, PrintStream out)
      throws IOException {
    out.println(new ConfigureMain(environment).answer(Json.MAPPER.readTree(in)));
  }

  private ObjectNode answer(JsonNode question) throws IOException {
    String named = question.path("file").asText(null);
    Path file =
        SettingsLoader.fileOf(
            named == null ? null : Path.of(named),
            question.path("key_dir").asText(null),
            environment);
    // Replace the target of a symbolic link, not the link itself.
    file = Files.exists(file) ? file.toRealPath() : file.toAbsolutePath().normalize();
    Map<String, Object> wanted = wanted(question.path("set"));
    ConfigProblems problems = new ConfigProblems();
    NodeSettings settings = checked(Files.exists(file) ? file : null, problems);
    boolean changed = false;
    if (!wanted.isEmpty()) {
      ConfigProblems ofChange = new ConfigProblems();
      try {
        String before = Files.exists(file) ? SavedText.text(Files.readAllBytes(file)) : "";
        String after = ConfigText.with(before, wanted);
        Path written = written(file, after);
        try {
          settings = checked(written, ofChange);
          changed = ofChange.refusals().isEmpty() && !after.equals(before);
          if (changed) {
            replace(written, file);
          }
          problems = renamed(ofChange, written, file);
        } finally {
          Files.deleteIfExists(written);
        }
      } catch (ConfigException malformed) {
        refuse(problems, file + ": " + malformed.getMessage(), null);
      } catch (IllegalArgumentException taken) {
        refuse(problems, file + ": " + taken.getMessage(), "edit the file manually");
      } catch (NotText unclear) {
        refuse(problems, unclear.what(file.toString()), unclear.hint(file.toString(), null));
      } catch (IOException unwritable) {
        refuse(
            problems,
            "cannot write " + file + ": " + FileTrouble.why(unwritable),
            "check the permissions of the file and its directory");
      }
    }
    List<String> keys = new ArrayList<>(wanted.keySet());
    question.path("get").forEach(key -> keys.add(key.asText()));
    return answer(file, changed, settings, keys, problems);
  }

  /** Records an error, unless the existing file already has one, which is then the root cause. */
  private static void refuse(ConfigProblems problems, String what, String hint) {
    if (problems.refusals().isEmpty()) {
      problems.refuse(what, hint);
    }
  }

  private NodeSettings checked(Path file, ConfigProblems problems) {
    Map<String, String> others = new TreeMap<>(environment);
    others.keySet().removeIf(name -> name.startsWith("MOSD_"));
    return MosdMain.load(Map.of(), file, others, problems);
  }

  private ObjectNode answer(
      Path file,
      boolean changed,
      NodeSettings settings,
      List<String> keys,
      ConfigProblems problems) {
    ObjectNode answer = Json.MAPPER.createObjectNode();
    answer.put("file", file.toString()).put("exists", Files.exists(file)).put("changed", changed);
    Config all = settings.all();
    Config reference = ConfigFactory.defaultReference();
    ObjectNode values = answer.putObject("values");
    // Unknown keys are reported as errors instead.
    for (String key : keys.stream().filter(reference::hasPath).toList()) {
      ObjectNode value = values.putObject(key);
      value.set("value", Json.MAPPER.valueToTree(all.getValue(key).unwrapped()));
      value.set("default", Json.MAPPER.valueToTree(reference.getValue(key).unwrapped()));
      value.put("set", settings.given().hasPath(key));
      String variable = SettingsLoader.variable(key);
      if (!environment.getOrDefault(variable, "").isEmpty()) {
        value.put("variable", variable);
      }
    }
    put(answer.putArray("faults"), problems.refusals());
    put(answer.putArray("warnings"), problems.warnings());
    return answer;
  }

  private static void put(ArrayNode list, List<Problem> problems) {
    for (Problem problem : problems) {
      list.addObject().put("what", problem.what()).put("hint", problem.hint());
    }
  }

  private static Map<String, Object> wanted(JsonNode set) {
    Map<String, Object> wanted = new LinkedHashMap<>();
    for (Map.Entry<String, JsonNode> each : set.properties()) {
      List<String> texts = new ArrayList<>();
      each.getValue().forEach(text -> texts.add(text.asText()));
      wanted.put(each.getKey(), each.getValue().isArray() ? texts : each.getValue().asText());
    }
    return wanted;
  }

  /** Writes the text to a temporary file in the same directory, syncs it and returns its path. */
  private static Path written(Path file, String text) throws IOException {
    Path directory = file.toAbsolutePath().getParent();
    if (!Files.isDirectory(directory)) {
      // The directory is private because it will also hold the cluster key.
      Files.createDirectories(
          directory,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }
    Path written = Files.createTempFile(directory, "." + file.getFileName() + ".", ".new");
    if (Files.exists(file)) {
      // The file may contain a password, so keep its permissions. A new file is accessible only to
      // its owner.
      Files.setPosixFilePermissions(written, Files.getPosixFilePermissions(file));
    }
    try (FileChannel channel = FileChannel.open(written, StandardOpenOption.WRITE)) {
      ByteBuffer bytes = ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8));
      while (bytes.hasRemaining()) {
        channel.write(bytes);
      }
      channel.force(true);
    }
    return written;
  }

  private static void replace(Path written, Path file) throws IOException {
    Files.move(written, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    try (FileChannel directory = FileChannel.open(file.toAbsolutePath().getParent())) {
      directory.force(true);
    }
  }

  /** Returns the problems with the temporary file's name replaced by the real file's name. */
  private static ConfigProblems renamed(ConfigProblems found, Path written, Path file) {
    ConfigProblems renamed = new ConfigProblems();
    String before = written.getFileName().toString();
    String after = file.getFileName().toString();
    for (Problem each : found.refusals()) {
      renamed.refuse(each.what().replace(before, after), each.hint());
    }
    for (Problem each : found.warnings()) {
      renamed.warn(each.what().replace(before, after), each.hint());
    }
    return renamed;
  }
}
