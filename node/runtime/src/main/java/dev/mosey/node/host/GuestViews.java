package dev.mosey.node.host;

import dev.mosey.node.host.checkpoint.ImageChangeRate;
import dev.mosey.node.host.code.GuestCode;
import dev.mosey.node.host.output.Outbox;
import dev.mosey.node.host.output.Outboxes;
import dev.mosey.node.store.blob.BlobReferences;
import dev.mosey.policy.eligibility.InstructionUse;
import dev.mosey.policy.host.FileUse;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.policy.host.IncomingMigration;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/** Builds the snapshots of a host's guests for the scheduler, load monitor and gateway. */
final class GuestViews {
  /** The baseline memory of a worker JVM, which is not part of any image. */
  private static final long WORKER_OVERHEAD_BYTES = 64L << 20;

  private GuestViews() {}

  static Guests of(
      HostMachine machine,
      ImageChangeRate changeRate,
      boolean diskFull,
      Function<Guest, FileUse> fileUse,
      GuestCode code) {
    List<GuestView> views = new ArrayList<>();
    for (Guest guest : machine.allGuests()) {
      boolean isSuspended =
          guest.phase() == Guest.Phase.RUNNING && machine.isSuspendedForOwner(guest);
      GuestActivity phase = isSuspended ? GuestActivity.SUSPENDED : phase(guest);
      if (guest.spec() != null && phase != null) {
        views.add(
            view(
                guest,
                machine.isBlocked(guest) ? GuestActivity.BLOCKED : phase,
                changeRate,
                fileUse.apply(guest),
                code.useOf(guest.id())));
      }
    }
    machine.incomingMigrations().forEach(arrival -> views.add(view(arrival)));
    return new Guests(
        views,
        machine.freeResources().consumable(),
        machine.freeSlots(),
        machine.freePrefetchSlots(),
        machine.acceptedByHome(),
        diskFull,
        machine.gpuUse());
  }

  /** Returns null for queued and finished guests, which the scheduler ignores. */
  private static GuestActivity phase(Guest guest) {
    return switch (guest.phase()) {
      case PREPARING, STARTING -> GuestActivity.PREPARING;
      case RUNNING, STOPPING -> GuestActivity.RUNNING;
      case FROZEN -> GuestActivity.FROZEN;
      case OFFERING -> guest.move().target() == null ? GuestActivity.OFFERED : GuestActivity.MOVING;
      case PAUSING, PACKED, ASKING, PARKED -> GuestActivity.MOVING;
      case LEFT -> GuestActivity.LEFT;
      case QUEUED, BATCHED, DRAINING, ENDED, REFUSED -> null;
    };
  }

  private static GuestView view(
      Guest guest,
      GuestActivity phase,
      ImageChangeRate changeRate,
      FileUse fileUse,
      InstructionUse code) {
    long imageBytes = imageBytes(guest);
    return new GuestView(
        guest.id(),
        guest.incarnation(),
        guest.spec(),
        phase,
        guest.arrivedAtMillis(),
        guest.cpuUsage(),
        guest.rssBytes(),
        imageBytes,
        Math.min(imageBytes, changeRate.changedBytes(guest.id())),
        fileUse,
        guest.forced(),
        code,
        guest.writeRate(),
        guest.copiesMemory());
  }

  /** Returns the size of the latest image, else of the start image, else an upper estimate. */
  private static long imageBytes(Guest guest) {
    if (guest
        .spec()
        .movesAsItIs()) { // The program may have grown since its last image, which may be
      // incremental.
      return Math.max(guest.rssBytes(), guest.image() == null ? 0 : guest.image().blob().bytes());
    }
    if (guest.image() != null) {
      return guest.image().blob().bytes();
    }
    if (guest.startImage() != null) {
      return guest.startImage().blob().bytes();
    }
    return switch (guest.spec().move()) {
      case NEVER, RESTART, UNKNOWN -> 0;
      case CHECKPOINT -> guest.rssBytes();
      case LIVE -> Math.max(0, guest.rssBytes() - WORKER_OVERHEAD_BYTES);
    };
  }

  private static GuestView view(IncomingMigration arrival) {
    long bytes = arrival.sourceImage() == null ? 0 : arrival.sourceImage().blob().bytes();
    return new GuestView(
        arrival.id(),
        arrival.incarnation(),
        arrival.spec(),
        GuestActivity.ARRIVING,
        /* arrivedAtMillis= */ 0,
        arrival.cpuUsage(),
        arrival.pendingBytes(),
        bytes);
  }

  static List<ProcessHost.GuestStatus> list(
      HostMachine machine, Set<NodeName> homes, long bootMillis) {
    return machine.allGuests().stream()
        .filter(guest -> homes.contains(guest.id().home()))
        .map(guest ->
            new ProcessHost.GuestStatus(
                guest,
                guest.bodyThere() && machine.isSuspendedForOwner(guest),
                guest.isSuspendedForHome(bootMillis),
                machine.isBlocked(guest)))
        .toList();
  }

  static Optional<ProcessHost.BufferedOutput> readOutput(
      HostMachine machine, Outboxes outboxes, ProcessHost.ReadOutput query) {
    return machine.allGuests().stream()
        .filter(guest -> guest.id().equals(query.id()))
        .max(Comparator.comparingInt(Guest::incarnation))
        .map(guest -> readOutput(guest, outboxes, query));
  }

  private static ProcessHost.BufferedOutput readOutput(
      Guest guest, Outboxes outboxes, ProcessHost.ReadOutput query) {
    Outbox outbox = outboxes.find(guest.id(), guest.incarnation()).orElse(null);
    if (outbox == null) {
      long size = guest.ends() == null ? 0 : sizeOf(query.stream(), guest.ends());
      return new ProcessHost.BufferedOutput(size, size, new byte[0]);
    }
    Output part = outbox.read(query.stream(), query.offset(), query.maxBytes());
    return new ProcessHost.BufferedOutput(
        part.offset(), sizeOf(query.stream(), outbox.endOffsets()), part.bytes());
  }

  private static long sizeOf(int stream, OutputEnds ends) {
    return stream == 1 ? ends.stdout() : ends.stderr();
  }

  /** Returns the blobs that guests and incoming migrations need, and these others. */
  static BlobReferences blobsInUse(HostMachine machine, Set<String> others) {
    Set<String> hashes = new HashSet<>(others);
    Set<String> images = new HashSet<>();
    for (Guest guest : machine.allGuests()) {
      addBlobs(hashes, guest.spec());
      // The image of a guest that has exited holds its result files.
      addBlobs(
          guest.exit() == null ? images : hashes,
          guest.image() == null ? guest.startImage() : guest.image());
    }
    for (IncomingMigration arrival : machine.incomingMigrations()) {
      addBlobs(hashes, arrival.spec());
      addBlobs(images, arrival.image());
      addBlobs(images, arrival.sourceImage());
    }
    hashes.addAll(images);
    return new BlobReferences(hashes, images);
  }

  private static void addBlobs(Set<String> hashes, JobSpec spec) {
    if (spec == null) {
      return;
    }
    spec.blobs().forEach(blob -> hashes.add(blob.sha256()));
  }

  private static void addBlobs(Set<String> hashes, Image image) {
    if (image != null) {
      hashes.add(image.blob().sha256());
    }
  }
}
