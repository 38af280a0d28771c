package dev.mosey.tools.queue;

import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Uploads the {@code --in} files and directories of a job as one directory image. The files are
 * read once to compute the hash and, if the node lacks that blob, again to upload them, so they are
 * never held in memory.
 */
final class InputFiles {
  private final CommandContext run;

  InputFiles(CommandContext run) {
    this.run = run;
  }

  /** Uploads the files unless the node already has them, and returns the blob reference. */
  JsonValue upload(List<String> typed) {
    Map<String, Path> named = new TreeMap<>();
    try {
      for (String each : typed) {
        add(named, each);
      }
      return upload(named);
    } catch (IOException refused) {
      throw Failure.refused("cannot read the --in files: " + FileTrouble.why(refused), null);
    }
  }

  /**
   * Adds a file under its relative path, or under its last component if the path is absolute. A
   * symbolic link given as the argument is followed.
   */
  private void add(Map<String, Path> named, String typed) throws IOException {
    Path given = Path.of(typed).normalize();
    Path name = given.isAbsolute() ? given.getFileName() : given;
    if (name == null || name.startsWith("..")) {
      throw Failure.usage(
          "--in '" + typed + "' would be outside the job's directory",
          "use an absolute path; the job sees its last component");
    }
    Path file;
    try {
      file = run.caller().file(typed).toRealPath();
    } catch (NoSuchFileException missing) {
      throw Failure.refused("no such file: '" + typed + "'", null);
    }
    Path other = named.put(name.toString(), file);
    if (other != null && !other.equals(file)) {
      throw Failure.usage(
          "two --in files would have the same name in the job's directory: " + name,
          "rename one of them");
    }
  }

  private JsonValue upload(Map<String, Path> named) throws IOException {
    MessageDigest digest = sha256();
    long bytes;
    try (InputStream image = DirectoryImage.packWithTimes(named, DirectoryImage.Bounds.ANY)) {
      bytes = image.transferTo(new DigestOutputStream(OutputStream.nullOutputStream(), digest));
    }
    String name = HexFormat.of().formatHex(digest.digest());
    if (!run.client().ask(Request.get("/blobs/" + name).head()).ok()) {
      try (InputStream image = DirectoryImage.packWithTimes(named, DirectoryImage.Bounds.ANY)) {
        JsonValue kept = run.client().upload("/blobs", image, bytes).json();
        if (!name.equals(kept.text("sha256"))) {
          throw new IOException("the files changed during the upload");
        }
      }
    }
    return new JsonValue.Members().put("sha256", name).put("bytes", bytes);
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException missing) {
      throw new IllegalStateException(missing);
    }
  }
}
