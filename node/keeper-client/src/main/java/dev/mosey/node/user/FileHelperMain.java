package dev.mosey.node.user;

import dev.mosey.linux.ThreadCredentials;
import dev.mosey.node.user.HelperMessage.Opcode;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AccessMode;
import java.nio.file.CopyOption;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The process behind {@link FileHelper}. It becomes a user, then serves requests until its stdin is
 * closed.
 */
public final class FileHelperMain {
  private final Map<Long, FileChannel> openFiles = new HashMap<>();

  private FileHelperMain() {}

  /** The arguments are the user ID, the group ID and the supplementary group IDs. */
  public static void main(String[] arguments) throws IOException {
    List<Integer> ids = Stream.of(arguments).map(Integer::valueOf).toList();
    DataInputStream in = new DataInputStream(System.in);
    DataOutputStream out = new DataOutputStream(new BufferedOutputStream(System.out));
    ThreadCredentials.dropProcessPrivileges(ids.get(0), ids.get(1), ids.subList(2, ids.size()));
    FileHelperMain helper = new FileHelperMain();
    try {
      while (true) {
        helper.reply(HelperMessage.readFrom(in)).writeTo(out);
      }
    } catch (EOFException e) {
      // The daemon no longer needs this helper.
    }
  }

  private HelperMessage reply(HelperMessage request) {
    try {
      return execute(request);
    } catch (IOException | RuntimeException e) {
      return HelperMessage.ofFailure(e);
    }
  }

  private HelperMessage execute(HelperMessage request) throws IOException {
    return switch (request.type()) {
      case READ -> {
        ByteBuffer buffer = ByteBuffer.allocate((int) request.number(2));
        yield ok(file(request).read(buffer, request.number(1)))
            .withData(Arrays.copyOf(buffer.array(), buffer.position()));
      }
      case WRITE -> ok(file(request).write(ByteBuffer.wrap(request.data()), request.number(1)));
      case APPEND -> ok(file(request).write(ByteBuffer.wrap(request.data())));
      case SIZE -> ok(file(request).size());
      case STAT -> FileStatus.read(request.path(0), linkOptions(request));
      case LIST -> {
        try (Stream<Path> entries = Files.list(request.path(0))) {
          yield ok(entries.map(Path::getFileName).toArray());
        }
      }
      case REAL_PATH -> ok(request.path(0).toRealPath(linkOptions(request)));
      case READ_LINK -> ok(Files.readSymbolicLink(request.path(0)));
      default -> {
        executeWithoutResult(request);
        yield ok();
      }
    };
  }

  private void executeWithoutResult(HelperMessage request) throws IOException {
    switch (request.type()) {
      case OPEN -> {
        Set<OpenOption> options = new HashSet<>(options(request, StandardOpenOption.values()));
        options.addAll(options(request, LinkOption.values()));
        openFiles.put(
            request.number(0),
            FileChannel.open(request.path(1), options, permissions(request.text(2))));
      }
      case TRUNCATE -> file(request).truncate(request.number(1));
      case SYNC -> file(request).force(/* metaData= */ true);
      case CLOSE -> {
        FileChannel file = file(request);
        openFiles.remove(request.number(0));
        file.close();
      }
      case ACCESS ->
          FileSystems.getDefault()
              .provider()
              .checkAccess(
                  request.path(0),
                  options(request, AccessMode.values()).toArray(AccessMode[]::new));
      case MKDIR -> Files.createDirectory(request.path(0), permissions(request.text(1)));
      case DELETE -> Files.delete(request.path(0));
      case MOVE -> Files.move(request.path(0), request.path(1), copyOptions(request));
      case COPY -> Files.copy(request.path(0), request.path(1), copyOptions(request));
      case LINK -> Files.createLink(request.path(0), request.path(1));
      case SYMLINK -> Files.createSymbolicLink(request.path(0), request.path(1));
      case CHMOD ->
          Files.setAttribute(
              request.path(0), "unix:mode", (int) request.number(1), linkOptions(request));
      case TOUCH ->
          Files.setAttribute(
              request.path(0),
              request.text(1),
              FileTime.from(Instant.parse(request.text(2))),
              linkOptions(request));
      default -> throw new IOException("unexpected request " + request.type());
    }
  }

  private FileChannel file(HelperMessage request) throws IOException {
    FileChannel file = openFiles.get(request.number(0));
    if (file == null) {
      throw new IOException(
          "the helper process for FUSE mounts was killed while the file was open");
    }
    return file;
  }

  private static HelperMessage ok(Object... results) {
    return HelperMessage.of(Opcode.OK, results);
  }

  /** Returns the constants that the request's last word lists. */
  private static <E extends Enum<E>> List<E> options(HelperMessage request, E[] constants) {
    List<String> names = List.of(request.words().getLast().split("\\W+"));
    return Stream.of(constants).filter(constant -> names.contains(constant.name())).toList();
  }

  private static LinkOption[] linkOptions(HelperMessage request) {
    return options(request, LinkOption.values()).toArray(LinkOption[]::new);
  }

  private static CopyOption[] copyOptions(HelperMessage request) {
    return Stream.<CopyOption>concat(
            options(request, StandardCopyOption.values()).stream(), Stream.of(linkOptions(request)))
        .toArray(CopyOption[]::new);
  }

  private static FileAttribute<?>[] permissions(String text) {
    return text == null
        ? new FileAttribute<?>[0]
        : new FileAttribute<?>[] {
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(text))
        };
  }
}
