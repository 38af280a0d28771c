package dev.mosey.tools.submit;

import dev.mosey.protocol.id.Sha256;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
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
  private final CommandContext context;

  InputFiles(CommandContext context) {
    this.context = context;
  }

  /** Uploads the files unless the node already has them, and returns the blob reference. */
  JsonValue upload(List<String> arguments) {
    Map<String, Path> filesByName = new TreeMap<>();
    try {
      for (String argument : arguments) {
        add(filesByName, argument);
      }
      return upload(filesByName);
    } catch (IOException e) {
      throw Failure.refused("cannot read the --in files: " + FileTrouble.why(e), /* hint= */ null);
    }
  }

  /**
   * Adds a file under its relative path, or under its last component if the path is absolute. A
   * symbolic link given as the argument is followed.
   */
  private void add(Map<String, Path> filesByName, String argument) throws IOException {
    Path path = Path.of(argument).normalize();
    Path name = path.isAbsolute() ? path.getFileName() : path;
    if (name == null || name.startsWith("..")) {
      throw Failure.usage(
          "--in '" + argument + "' would be outside the job's directory",
          "use an absolute path; the job sees its last component");
    }
    Path file;
    try {
      file = context.caller().resolveFile(argument).toRealPath();
    } catch (NoSuchFileException e) {
      throw Failure.refused("no such file: '" + argument + "'", /* hint= */ null);
    }
    Path previous = filesByName.put(name.toString(), file);
    if (previous != null && !previous.equals(file)) {
      throw Failure.usage(
          "two --in files would have the same name in the job's directory: " + name,
          "rename one of them");
    }
  }

  private JsonValue upload(Map<String, Path> filesByName) throws IOException {
    MessageDigest digest = Sha256.newDigest();
    long bytes;
    try (InputStream image = DirectoryImage.packWithTimes(filesByName, DirectoryImage.Bounds.ANY)) {
      bytes = image.transferTo(new DigestOutputStream(OutputStream.nullOutputStream(), digest));
    }
    String hash = HexFormat.of().formatHex(digest.digest());
    if (!context.client().execute(Request.get("/blobs/" + hash).head()).isOk()) {
      try (InputStream image =
          DirectoryImage.packWithTimes(filesByName, DirectoryImage.Bounds.ANY)) {
        JsonValue storedBlob = context.client().upload("/blobs", image, bytes).json();
        if (!hash.equals(storedBlob.text("sha256"))) {
          throw new IOException("the files changed during the upload");
        }
      }
    }
    return new JsonValue.Members().put("sha256", hash).put("bytes", bytes);
  }
}
