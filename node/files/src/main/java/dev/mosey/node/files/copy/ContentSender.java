package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.protocol.id.Sha256;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;

/**
 * Sends the files that a {@link Staging} requests. Each consists of chunks with their lengths, a
 * zero and its SHA-256. A negative length ends it early.
 */
final class ContentSender {
  static final int UNCHANGED = -1;

  /** Also withdraws a file whose content has been sent. */
  static final int UNREADABLE = -2;

  /**
   * Asks for one file.
   *
   * @param size the listed size, beyond which a growing file is not read
   * @param knownContent the checksum with which the file need not be sent, or ""
   */
  record Request(String path, long size, long offset, String knownContent) {
    void write(DataOutputStream out) throws IOException {
      Wire.writeText(out, path);
      out.writeLong(size);
      out.writeLong(offset);
      Wire.writeText(out, knownContent);
    }

    static Request read(DataInputStream in) throws IOException {
      return new Request(Wire.readText(in), in.readLong(), in.readLong(), Wire.readText(in));
    }

    long remainingBytes() {
      return Math.max(0, size - offset);
    }
  }

  /** The version of a file that the receiver has. */
  record Content(long size, String sha256) {}

  /** Decides, once a file has been read, whether the receiver may use it. */
  interface Check {
    boolean isIntact(String path) throws IOException;
  }

  private final Tree tree;
  private final DataOutputStream out;
  private final byte[] buffer = new byte[Wire.BUFFER_BYTES];
  private final MessageDigest digest = Sha256.newDigest();
  private final Check check;
  private final Map<String, Content> contents = new HashMap<>();
  private final List<Remark> failures = new ArrayList<>();
  private LongConsumer onBytes = _ -> {};
  private long sentBytes;

  ContentSender(Tree tree, DataOutputStream out, Check check) {
    this.check = check;
    this.tree = tree;
    this.out = out;
  }

  /** Describes each file that was sent or found unchanged. */
  Map<String, Content> contents() {
    return contents;
  }

  /** Describes the files that exist, but could not be read. */
  List<Remark> failures() {
    return failures;
  }

  long sentBytes() {
    return sentBytes;
  }

  /**
   * Answers lists of requests until one is empty.
   *
   * @param progress gets the size of each list, and returns the receiver of its progress
   */
  void serve(DataInputStream in, LongFunction<LongConsumer> progress) throws IOException {
    while (true) {
      List<Request> requests = Wire.readList(in, Request::read);
      if (requests.isEmpty()) {
        return;
      }
      onBytes = progress.apply(requests.stream().mapToLong(Request::remainingBytes).sum());
      send(requests);
      out.flush();
    }
  }

  private void send(List<Request> requests) throws IOException {
    for (Request request : requests) {
      if (isUnchanged(request)) {
        contents.put(request.path(), new Content(request.size(), request.knownContent()));
        onBytes.accept(request.remainingBytes());
        out.writeInt(UNCHANGED);
      } else {
        send(request);
      }
    }
  }

  private boolean isUnchanged(Request request) {
    try {
      return !request.knownContent().isEmpty()
          && Sha256.ofFile(tree.fileOf(request.path())).equals(request.knownContent());
    } catch (IOException unreadable) {
      return false;
    }
  }

  private void send(Request request) throws IOException {
    InputStream content;
    try {
      content = Files.newInputStream(tree.fileOf(request.path()), LinkOption.NOFOLLOW_LINKS);
    } catch (IOException e) {
      skip(request, e);
      return;
    }
    digest.reset();
    long position = 0;
    try (content) {
      while (position < request.size()) {
        int count;
        try {
          count = content.read(buffer, 0, (int) Math.min(buffer.length, request.size() - position));
        } catch (IOException e) {
          skip(request, e);
          return;
        }
        if (count < 0) {
          break;
        }
        digest.update(buffer, 0, count);
        sendChunk(Math.clamp(request.offset() - position, 0, count), count);
        position += count;
      }
    }
    if (!check.isIntact(request.path())) {
      out.writeInt(UNREADABLE);
      return;
    }
    String sha256 = HexFormat.of().formatHex(digest.digest());
    contents.put(request.path(), new Content(position, sha256));
    out.writeInt(0);
    Wire.writeText(out, sha256);
  }

  private void sendChunk(int from, int to) throws IOException {
    if (from < to) {
      out.writeInt(to - from);
      out.write(buffer, from, to - from);
      sentBytes += to - from;
      onBytes.accept(to - from);
    }
  }

  private void skip(Request request, IOException cause) throws IOException {
    if (!(cause instanceof NoSuchFileException)) {
      String text = FileNames.displayName(request.path()) + ": " + CopyException.causeOf(cause);
      failures.add(new Remark(request.path(), text));
    }
    out.writeInt(UNREADABLE);
  }
}
