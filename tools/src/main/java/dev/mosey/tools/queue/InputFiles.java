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
 * The files and directories that a submit gives along, as one image. It is read twice, first for
 * its name and then to be sent, so that nothing of it is held in memory, and it is sent only where
 * it is not known.
 */
final class InputFiles {
  private final CommandContext run;

  InputFiles(CommandContext run) {
    this.run = run;
  }

  /** Brings them to the node, unless they are there already; what names them in a request. */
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

  /** A relative name keeps its path, an absolute one its last part; a link that is named counts. */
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
