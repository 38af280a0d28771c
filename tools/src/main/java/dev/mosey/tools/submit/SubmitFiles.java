package dev.mosey.tools.submit;

import dev.mosey.protocol.id.Sha256;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.caller.FileArgument;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;

/** Resolves and uploads the local files that a submission refers to. */
public final class SubmitFiles {
  private static final Duration UPLOAD_EXTRA_TIMEOUT = Duration.ofMinutes(5);
  private static final byte[] JAR_MAGIC = {'P', 'K', 3, 4};

  private final CommandContext context;

  public SubmitFiles(CommandContext context) {
    this.context = context;
  }

  /** Returns the given working directory, which must exist, or the caller's if none is given. */
  Path directory(String path) {
    if (path == null) {
      return context.caller().workingDirectory();
    }
    Path directory = context.caller().resolveDirectory(path);
    if (!java.nio.file.Files.isDirectory(directory)) {
      throw Failure.refused("no such directory: '" + path + "'", /* hint= */ null);
    }
    return directory;
  }

  /** Uploads a file unless the node already has it, and returns the blob reference. */
  public JsonValue upload(String path) {
    return upload(read(path));
  }

  /** Uploads a jar file after checking its magic number. */
  JsonValue uploadJar(String path) {
    byte[] content = read(path);
    if (!Arrays.equals(Arrays.copyOf(content, JAR_MAGIC.length), JAR_MAGIC)) {
      throw Failure.refused(
          "'" + path + "' is not a jar file", "build one with 'javac' and 'jar --create'");
    }
    return upload(content);
  }

  /** Uploads content unless the node already has it, and returns the blob reference. */
  JsonValue upload(byte[] content) {
    String hash = Sha256.hex(content);
    boolean isStored = context.client().execute(Request.get("/blobs/" + hash).head()).isOk();
    if (!isStored) {
      Request request =
          Request.raw("PUT", "/blobs", Map.of("Content-Type", "application/octet-stream"), content);
      context.client().execute(request.withExtraTimeout(UPLOAD_EXTRA_TIMEOUT)).orFail();
    }
    return new JsonValue.Members().put("sha256", hash).put("bytes", content.length);
  }

  /** Reads a file, or standard input for {@code -}. */
  byte[] read(String path) {
    return new FileArgument(context.caller(), path).readBytes();
  }
}
