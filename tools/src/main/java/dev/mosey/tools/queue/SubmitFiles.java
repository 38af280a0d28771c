package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.FileArgument;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;

/** Resolves and uploads the local files that a submission refers to. */
public final class SubmitFiles {
  private static final Duration UPLOAD_PATIENCE = Duration.ofMinutes(5);
  private static final byte[] JAR = {'P', 'K', 3, 4};

  private final CommandContext run;

  public SubmitFiles(CommandContext run) {
    this.run = run;
  }

  /** Returns the given working directory, which must exist, or the caller's if none is given. */
  Path directory(String named) {
    if (named == null) {
      return run.caller().workingDirectory();
    }
    Path directory = run.caller().folder(named);
    if (!java.nio.file.Files.isDirectory(directory)) {
      throw Failure.refused("no such directory: '" + named + "'", null);
    }
    return directory;
  }

  /** Uploads a file unless the node already has it, and returns the blob reference. */
  public JsonValue upload(String named) {
    return upload(read(named));
  }

  /** Uploads a jar file after checking its magic number. */
  JsonValue uploadJar(String named) {
    byte[] content = read(named);
    if (!Arrays.equals(Arrays.copyOf(content, JAR.length), JAR)) {
      throw Failure.refused(
          "'" + named + "' is not a jar file", "build one with 'javac' and 'jar --create'");
    }
    return upload(content);
  }

  /** Uploads content unless the node already has it, and returns the blob reference. */
  JsonValue upload(byte[] content) {
    String name = sha256(content);
    boolean there = run.client().ask(Request.get("/blobs/" + name).head()).ok();
    if (!there) {
      Request put =
          Request.raw("PUT", "/blobs", Map.of("Content-Type", "application/octet-stream"), content);
      run.client().ask(put.patient(UPLOAD_PATIENCE)).orFail();
    }
    return new JsonValue.Members().put("sha256", name).put("bytes", content.length);
  }

  /** Reads a file, or standard input for {@code -}. */
  byte[] read(String named) {
    return new FileArgument(run.caller(), named).bytes();
  }

  private static String sha256(byte[] content) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(content));
    } catch (NoSuchAlgorithmException missing) {
      throw new IllegalStateException(missing);
    }
  }
}
