package dev.mosey.node.host.live;

import dev.mosey.node.host.checkpoint.CheckpointDirectory;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.policy.checkpoint.CheckpointRules;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Tracks the stored images on which a live command's next checkpoint can build, and writes the
 * files that list them for {@code mosd-live}; see {@code node/keeper/live/memory.c}.
 */
final class ImageChain {
  /** Matches CRIU's memory dump files. */
  private static final Pattern PAGES_FILES = Pattern.compile("pages-\\d+\\.img");

  /** Matches the file with the pages that have changed since the base image. */
  private static final Pattern CHANGED_PAGES_FILE = Pattern.compile("changed");

  private static final long IN_PLACE_BYTES_MIN = 1 << 20;

  private final WorkloadRequest request;
  private final WorkloadServices services;
  private final Path basesFile;

  /** The most recent full image, or null if there is none. */
  private volatile Blob fullImage;

  /** The images that {@link #basesFile} names, newest first. */
  private volatile List<Blob> bases = List.of();

  ImageChain(WorkloadRequest request, WorkloadServices services) {
    this.request = request;
    this.services = services;
    this.basesFile = request.directory().resolve("bases");
  }

  Blob fullImage() {
    return fullImage;
  }

  /** Returns the bases for the next periodic checkpoint, or none if that must be a full one. */
  List<Blob> bases() {
    return bases;
  }

  /** Returns the path at which {@code mosd-live} reads the list of {@link #bases}. */
  Path basesFile() {
    return request.visiblePath(basesFile);
  }

  /** Makes the next periodic checkpoint a full one. */
  void end() {
    bases = List.of();
  }

  /** Like {@link #end}, after a full image has superseded the chain. Does not block. */
  void endWith(Blob newFullImage) {
    end();
    fullImage = newFullImage;
  }

  /** Unpacks the image except for large memory files, which are read in place. Blocks. */
  void unpack(Blob image, CheckpointDirectory directory) throws IOException {
    List<Blob> chain = services.blobs().chainOf(image);
    boolean isIncremental = chain.size() > 1;
    List<DirectoryImage.Left> skippedFiles =
        directory.unpackExcept(
            image, isIncremental ? CHANGED_PAGES_FILE : PAGES_FILES, IN_PLACE_BYTES_MIN);
    if (isIncremental) {
      write(directory.path().resolve("older"), paths(chain.subList(1, chain.size())));
    }
    if (!skippedFiles.isEmpty()) {
      StringBuilder lines = new StringBuilder(paths(List.of(image)));
      for (DirectoryImage.Left file : skippedFiles) {
        lines.append(file.name() + " " + file.position() + " " + file.bytes() + "\n");
      }
      write(directory.path().resolve("pages"), lines.toString());
    }
    continueFrom(image);
  }

  /** Prepares the next checkpoint to build on this image, which the program has reached. Blocks. */
  void continueFrom(Blob image) {
    end();
    try {
      List<Blob> chain = services.blobs().chainOf(image);
      fullImage = chain.getLast();
      List<Blob> nextBases = CheckpointRules.nextBases(chain);
      if (!nextBases.isEmpty()) {
        write(basesFile, paths(nextBases));
        bases = nextBases;
      }
    } catch (IOException | StoreException e) {
      // A full checkpoint needs no base, and reports any problem with the disk.
    }
  }

  private String paths(List<Blob> images) throws IOException {
    StringBuilder lines = new StringBuilder();
    for (Blob image : images) {
      lines.append(readablePath(image)).append('\n');
    }
    return lines.toString();
  }

  /** Returns a path at which {@code mosd-live} can read the image. */
  Path readablePath(Blob image) throws IOException {
    return request.visiblePath(services.files().exposeBlob(request.spec().user(), image.sha256()));
  }

  private void write(Path file, String text) throws IOException {
    services.files().users().callAs(request.spec().user(), () -> Files.writeString(file, text));
  }
}
