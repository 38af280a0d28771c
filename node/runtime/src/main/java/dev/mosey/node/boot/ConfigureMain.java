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
 * that overrides it, with its {@code variable_value}.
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
    out.println(new ConfigureMain(environment).handle(Json.MAPPER.readTree(in)));
  }

  private ObjectNode handle(JsonNode request) throws IOException {
    String fileName = request.path("file").asText(null);
    Path file =
        SettingsLoader.configFilePath(
            fileName == null ? null : Path.of(fileName),
            request.path("key_dir").asText(null),
            environment);
    // Replace the target of a symbolic link, not the link itself.
    file = Files.exists(file) ? file.toRealPath() : file.toAbsolutePath().normalize();
    Map<String, Object> updates = parseUpdates(request.path("set"));
    ConfigProblems problems = new ConfigProblems();
    NodeSettings settings = loadSettings(Files.exists(file) ? file : null, problems);
    boolean changed = false;
    if (!updates.isEmpty()) {
      ConfigProblems updateProblems = new ConfigProblems();
      try {
        String oldText = Files.exists(file) ? SavedText.read(file) : "";
        String newText = ConfigText.withValues(oldText, updates);
        Path tempFile = writeTempFile(file, newText);
        try {
          settings = loadSettings(tempFile, updateProblems);
          changed = updateProblems.errors().isEmpty() && !newText.equals(oldText);
          if (changed) {
            replace(tempFile, file);
          }
          problems = withRealFileName(updateProblems, tempFile, file);
        } finally {
          Files.deleteIfExists(tempFile);
        }
      } catch (ConfigException e) {
        addErrorIfFirst(problems, file + ": " + e.getMessage(), /* hint= */ null);
      } catch (IllegalArgumentException e) {
        addErrorIfFirst(problems, file + ": " + e.getMessage(), "edit the file manually");
      } catch (NotText e) {
        addErrorIfFirst(problems, e.what(file.toString()), e.hint(file.toString(), null));
      } catch (IOException e) {
        addErrorIfFirst(
            problems,
            "cannot write " + file + ": " + FileTrouble.why(e),
            "check the permissions of the file and its directory");
      }
    }
    List<String> keys = new ArrayList<>(updates.keySet());
    request.path("get").forEach(key -> keys.add(key.asText()));
    return buildResponse(file, changed, settings, keys, problems);
  }

  /** Records an error, unless the existing file already has one, which is then the root cause. */
  private static void addErrorIfFirst(ConfigProblems problems, String message, String hint) {
    if (problems.errors().isEmpty()) {
      problems.addError(message, hint);
    }
  }

  private NodeSettings loadSettings(Path file, ConfigProblems problems) {
    Map<String, String> filteredEnvironment = new TreeMap<>(environment);
    filteredEnvironment.keySet().removeIf(name -> name.startsWith("MOSD_"));
    return MosdMain.load(Map.of(), file, filteredEnvironment, problems);
  }

  private ObjectNode buildResponse(
      Path file,
      boolean changed,
      NodeSettings settings,
      List<String> keys,
      ConfigProblems problems) {
    ObjectNode response = Json.MAPPER.createObjectNode();
    response.put("file", file.toString()).put("exists", Files.exists(file)).put("changed", changed);
    Config config = settings.effectiveConfig();
    Config reference = ConfigFactory.defaultReference();
    ObjectNode values = response.putObject("values");
    // Unknown keys are reported as errors instead.
    for (String key : keys.stream().filter(config::hasPath).toList()) {
      ObjectNode value = values.putObject(key);
      value.set("value", Json.MAPPER.valueToTree(config.getValue(key).unwrapped()));
      // A setting that the user names, such as a resource, has no default.
      if (reference.hasPath(key)) {
        value.set("default", Json.MAPPER.valueToTree(reference.getValue(key).unwrapped()));
      }
      value.put("set", settings.overrides().hasPath(key));
      String variable = SettingsLoader.variableName(key);
      if (!environment.getOrDefault(variable, "").isEmpty()) {
        value.put("variable", variable).put("variable_value", environment.get(variable));
      }
    }
    addProblems(response.putArray("faults"), problems.errors());
    addProblems(response.putArray("warnings"), problems.warnings());
    return response;
  }

  private static void addProblems(ArrayNode list, List<Problem> problems) {
    for (Problem problem : problems) {
      list.addObject().put("what", problem.message()).put("hint", problem.hint());
    }
  }

  private static Map<String, Object> parseUpdates(JsonNode set) {
    Map<String, Object> updates = new LinkedHashMap<>();
    for (Map.Entry<String, JsonNode> entry : set.properties()) {
      List<String> texts = new ArrayList<>();
      entry.getValue().forEach(text -> texts.add(text.asText()));
      updates.put(entry.getKey(), entry.getValue().isArray() ? texts : entry.getValue().asText());
    }
    return updates;
  }

  /** Writes the text to a temporary file in the same directory, syncs it and returns its path. */
  private static Path writeTempFile(Path file, String text) throws IOException {
    Path directory = file.toAbsolutePath().getParent();
    if (!Files.isDirectory(directory)) {
      // The directory is private because it will also hold the cluster key.
      Files.createDirectories(
          directory,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }
    Path tempFile = Files.createTempFile(directory, "." + file.getFileName() + ".", ".new");
    if (Files.exists(file)) {
      // The file may contain a password, so keep its permissions. A new file is accessible only to
      // its owner.
      Files.setPosixFilePermissions(tempFile, Files.getPosixFilePermissions(file));
    }
    try (FileChannel channel = FileChannel.open(tempFile, StandardOpenOption.WRITE)) {
      ByteBuffer bytes = ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8));
      while (bytes.hasRemaining()) {
        channel.write(bytes);
      }
      channel.force(true);
    }
    return tempFile;
  }

  private static void replace(Path tempFile, Path file) throws IOException {
    Files.move(tempFile, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    try (FileChannel directory = FileChannel.open(file.toAbsolutePath().getParent())) {
      directory.force(true);
    }
  }

  /** Returns the problems with the temporary file's name replaced by the real file's name. */
  private static ConfigProblems withRealFileName(
      ConfigProblems problems, Path tempFile, Path file) {
    ConfigProblems result = new ConfigProblems();
    String tempName = tempFile.getFileName().toString();
    String realName = file.getFileName().toString();
    for (Problem problem : problems.errors()) {
      result.addError(problem.message().replace(tempName, realName), problem.hint());
    }
    for (Problem problem : problems.warnings()) {
      result.addWarning(problem.message().replace(tempName, realName), problem.hint());
    }
    return result;
  }
}
