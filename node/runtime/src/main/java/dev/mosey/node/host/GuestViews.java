package dev.mosey.node.host;

import dev.mosey.node.host.ProcessHost.Phase;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.policy.host.IncomingMigration;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;

/** Builds the snapshots of a host's guests that the scheduler and the load monitor use. */
final class GuestViews {
  /** The baseline memory of a worker JVM, which is not part of any image. */
  private static final long WORKER_BYTES = 64L << 20;

  private GuestViews() {}

  static ProcessHost.Guests of(
      HostMachine guests,
      ImageChangeRate changes,
      boolean diskFull,
      Function<Guest, ProcessHost.FileUse> files) {
    List<ProcessHost.GuestView> views = new ArrayList<>();
    for (Guest guest : guests.all()) {
      boolean rests = guest.phase() == Guest.Phase.RUNNING && guests.rests(guest);
      Phase phase = rests ? Phase.RESTING : phase(guest.phase());
      if (guest.spec() != null && phase != null) {
        views.add(view(guest, phase, changes, files.apply(guest)));
      }
    }
    guests.arrivals().forEach(arrival -> views.add(view(arrival)));
    return new ProcessHost.Guests(
        views,
        guests.free().withoutLabels(),
        guests.freeSlots(),
        guests.ahead(),
        guests.acceptedByHome(),
        diskFull);
  }

  /** Returns null for queued and finished guests, which the scheduler ignores. */
  private static Phase phase(Guest.Phase phase) {
    return switch (phase) {
      case PREPARING, STARTING -> Phase.PREPARING;
      case RUNNING, STOPPING -> Phase.RUNNING;
      case FROZEN -> Phase.FROZEN;
      case OFFERING -> Phase.OFFERED;
      case PAUSING, PACKED, ASKING, PARKED -> Phase.MOVING;
      case LEFT -> Phase.LEFT;
      case QUEUED, DRAINING, ENDED, REFUSED -> null;
    };
  }

  private static ProcessHost.GuestView view(
      Guest guest, Phase phase, ImageChangeRate changes, ProcessHost.FileUse files) {
    long imageBytes = imageBytes(guest);
    return new ProcessHost.GuestView(
        guest.id(),
        guest.incarnation(),
        guest.spec(),
        phase,
        guest.arrivedAtMillis(),
        guest.cpuMillis(),
        guest.rssBytes(),
        imageBytes,
        Math.min(imageBytes, changes.bytes(guest.id())),
        files);
  }

  /** Returns the size of the latest image, else of the start image, else an upper estimate. */
  private static long imageBytes(Guest guest) {
    if (guest.image() != null) {
      return guest.image().blob().bytes();
    }
    if (guest.startImage() != null) {
      return guest.startImage().blob().bytes();
    }
    return switch (guest.spec().move()) {
      case NEVER, RESTART, UNKNOWN -> 0;
      case CHECKPOINT -> guest.rssBytes();
      case LIVE -> Math.max(0, guest.rssBytes() - WORKER_BYTES);
    };
  }

  private static ProcessHost.GuestView view(IncomingMigration arrival) {
    long bytes = arrival.taking() == null ? 0 : arrival.taking().blob().bytes();
    return new ProcessHost.GuestView(
        arrival.id(), arrival.incarnation(), arrival.spec(), Phase.ARRIVING, 0, 0, 0, bytes);
  }

  /** Returns the hashes of all blobs that guests and incoming migrations need. */
  static Set<String> blobs(HostMachine guests) {
    Set<String> names = new HashSet<>();
    for (Guest guest : guests.all()) {
      add(names, guest.spec());
      add(names, guest.image());
      add(names, guest.startImage());
    }
    for (IncomingMigration arrival : guests.arrivals()) {
      add(names, arrival.spec());
      add(names, arrival.image());
      add(names, arrival.taking());
    }
    return names;
  }

  private static void add(Set<String> names, JobSpec spec) {
    if (spec == null) {
      return;
    }
    spec.blobs().forEach(blob -> names.add(blob.sha256()));
  }

  private static void add(Set<String> names, Image image) {
    if (image != null) {
      names.add(image.blob().sha256());
    }
  }
}
