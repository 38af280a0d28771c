package dev.mosey.node.files.copy;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Libc;
import dev.mosey.node.files.copy.CopyEvent.Kind;
import dev.mosey.node.files.wire.FileNames;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.function.Consumer;

/**
 * Runs one side of a transfer, as the owner of the files. The daemon connects standard input and
 * output to the other side, and reads {@link CopyEvent}s from standard error.
 */
public final class CopyHelper {
  /** Is true in a JVM that records its start-up cache. */
  private static final String RECORDING_PROPERTY = "mosey.recording";

  /** Names the batches of the trash that hold what a restore has replaced. */
  private static final String RESTORE = "restore";

  private CopyHelper() {}

  public static void main(String[] arguments) throws IOException {
    // Linking native calls takes as long as scanning thousands of files.
    Thread.ofPlatform().daemon().start(Libc.GETUID::call);
    PrintStream events =
        new PrintStream(
            new FileOutputStream(FileDescriptor.err),
            /* autoFlush= */ true,
            StandardCharsets.UTF_8);
    run(
        new FileInputStream(FileDescriptor.in),
        new FileOutputStream(FileDescriptor.out),
        event -> events.println(event.line()));
    if (Boolean.getBoolean(RECORDING_PROPERTY)) {
      Rehearsal.run();
    }
  }

  /** Ends with {@link Kind#DONE}, or with {@link Kind#FAILED} unless it was interrupted. */
  static void run(InputStream input, OutputStream output, Consumer<CopyEvent> events) {
    DataInputStream in = Wire.buffered(input);
    DataOutputStream out = Wire.buffered(output);
    boolean isHome = false;
    try {
      CopyRequest request = CopyRequest.read(in);
      isHome =
          request.task() instanceof CopyRequest.Store
              || request.task() instanceof CopyRequest.Extend
              || request.task() instanceof CopyRequest.Offer;
      try {
        execute(request, in, out, events);
      } catch (FileSystemException e) {
        throw new CopyException(
            e.getFile() + ": " + CopyException.causeOf(e), "correct this, and try again");
      } catch (Errno e) {
        throw new CopyException(
            "cannot flush the files to disk (errno " + e.number() + ")", "check the disk");
      }
      events.accept(CopyEvent.of(Kind.DONE));
    } catch (CopyException e) {
      events.accept(CopyEvent.of(Kind.FAILED, e.reason(), e.hint()));
      if (isHome) {
        sendFailure(out, e);
      }
    } catch (IOException interruption) {
      // The daemon reports this, and the next transfer continues.
    }
  }

  private static void report(List<Trash.Item> items, Consumer<CopyEvent> events) {
    for (Trash.Item item : items) {
      Entry entry = item.entry();
      events.accept(
          CopyEvent.of(Kind.ITEM, FileNames.displayName(entry.path()), entry.size(), item.batch()));
    }
  }

  private static void sendFailure(DataOutputStream out, CopyException failure) {
    try {
      Wire.writeFailure(out, failure);
    } catch (IOException gone) {
      // The origin sees an interruption.
    }
  }

  private static void execute(
      CopyRequest request, DataInputStream in, DataOutputStream out, Consumer<CopyEvent> events)
      throws IOException {
    Path directory = Tree.providePrivateDirectory(request.directory());
    try (FileChannel lock =
        FileChannel.open(
            directory.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      lock.lock(); // The helper of a killed daemon may still be finishing.
      Session session = new Session(request.home(), directory, in, out, events);
      switch (request.task()) {
        case CopyRequest.Upload upload -> new Uploader(session).upload(upload);
        case CopyRequest.Preview preview ->
            new Uploader(session).preview(preview.upload(), preview.workingDirectory());
        case CopyRequest.Supply supply -> new Uploader(session).supply(supply.limits());
        case CopyRequest.Collect collect -> new Collector(session).collect(collect);
        case CopyRequest.Fetch fetch -> new Collector(session).fetch(fetch);
        case CopyRequest.ListTrash _ -> report(new Trash(directory, RESTORE).list(), events);
        case CopyRequest.Restore restore ->
            report(new Trash(directory, RESTORE).restore(restore.path(), restore.batch()), events);
        case CopyRequest.Store store -> new HomeSide(session).store(store);
        case CopyRequest.Extend extend -> new HomeSide(session).extend(extend);
        case CopyRequest.Offer offer -> new HomeSide(session).offer(offer);
      }
      out.flush();
    }
  }
}
