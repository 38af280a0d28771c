package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.id;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

/**
 * An attempt that resumes from a checkpoint truncates the stored output to the checkpoint's offset.
 * No attempt may resume from an offset beyond the end of that output, because the gap could never
 * be filled.
 */
class OutputContinuityTest {
  private static final int STEPS = 80;

  private HomeMachineFixture home = new HomeMachineFixture();
  private long jobNumber = home.submit(JobFixtures.job().retries(3).spec());

  /** The length of the output stored on the home. */
  private long outputBytes;

  private final List<InFlightCheckpoint> inFlightCheckpoints = new ArrayList<>();
  private int imageCount;

  private record InFlightCheckpoint(int incarnation, Image image) {}

  private TaskState task() {
    return home.task(jobNumber, 0);
  }

  private void startOn(HostId host) {
    int previousIncarnation = task() == null ? 0 : task().incarnation();
    home.place(jobNumber, host, 0);
    if (task() != null && task().isPlaced() && task().incarnation() > previousIncarnation) {
      truncateOutput();
    }
  }

  /**
   * Truncates the output to the offset of the task's image, as every attempt does when it starts.
   */
  private void truncateOutput() {
    Image image = task().image();
    long offset = image == null ? 0 : image.stdout();
    assertThat(offset)
        .as("%s resumes beyond the end of the output", task())
        .isLessThanOrEqualTo(outputBytes);
    outputBytes = offset;
  }

  /**
   * Writes output and takes a checkpoint. The output gate ensures that the home has all earlier
   * output.
   */
  private Image writeAndCheckpoint(int bytes) {
    outputBytes += bytes;
    imageCount++;
    Blob blob = new Blob("%064x".formatted(imageCount), 100);
    return new Image(blob, "directory/1", task().host().node(), outputBytes, 0, imageCount);
  }

  private void reportCheckpoint(int bytes) {
    Image image = writeAndCheckpoint(bytes);
    home.report(host(), guest(jobNumber, task().incarnation(), running(image)));
    inFlightCheckpoints.add(new InFlightCheckpoint(task().incarnation(), image));
  }

  private static GuestState running(Image image) {
    return new GuestState.Running(1, image);
  }

  private HostId host() {
    return task().host();
  }

  private void deliver(InFlightCheckpoint checkpoint) {
    Image storedImage =
        new Image(
            checkpoint.image.blob(),
            checkpoint.image.format(),
            HOME,
            checkpoint.image.stdout(),
            checkpoint.image.stderr(),
            checkpoint.image.takenAtMillis());
    home.run(new BooksCommand.ImageStored(id(jobNumber), checkpoint.incarnation, storedImage));
  }

  private void reportState(GuestState state) {
    home.report(host(), guest(jobNumber, task().incarnation(), state));
  }

  private void expireLease() {
    home.advance(2 * HomeMachineFixture.LEASE_MILLIS);
    home.run(new BooksCommand.Tick());
  }

  /**
   * Resuming from such a checkpoint would leave a gap in the output, so the exit could never be
   * recorded.
   */
  @Test
  void ignoresCheckpointArrivingAfterRestartFromScratch() {
    startOn(BETA);
    reportCheckpoint(243);
    reportState(new GuestState.Refused(RefusalCode.NO_IMAGE, "wrong bytes"));
    deliver(inFlightCheckpoints.getFirst());
    startOn(GAMMA);
    outputBytes += 39;
    expireLease();
    startOn(BETA);
  }

  @Test
  void ignoresAbandonedCheckpointEvenIfOutputIsLonger() {
    startOn(BETA);
    reportCheckpoint(32);
    reportState(new GuestState.Refused(RefusalCode.NO_IMAGE, "wrong bytes"));
    startOn(GAMMA);
    reportState(HomeMachineFixture.leftHost(writeAndCheckpoint(120)));
    deliver(inFlightCheckpoints.getFirst());
    assertThat(task().checkpoint()).isNull();
    assertThat(task().image().stdout()).isEqualTo(120);
  }

  @Test
  void resumesFromStoredCheckpointAfterRefusal() {
    startOn(BETA);
    reportCheckpoint(100);
    deliver(inFlightCheckpoints.getFirst());
    reportState(new GuestState.Refused(RefusalCode.NO_IMAGE, "the next one has wrong bytes"));
    startOn(GAMMA);
    assertThat(task().image().stdout()).isEqualTo(100);
  }

  @Test
  void resumesFromCheckpointArrivingAfterLeaseExpiry() {
    startOn(BETA);
    reportCheckpoint(100);
    expireLease();
    deliver(inFlightCheckpoints.getFirst());
    startOn(GAMMA);
    assertThat(task().image().stdout()).isEqualTo(100);
  }

  @Property(seed = "1", tries = 2000)
  void neverResumesBeyondEndOfOutput(@ForAll long seed) {
    home = new HomeMachineFixture();
    jobNumber = home.submit(JobFixtures.job().retries(3).spec());
    outputBytes = 0;
    inFlightCheckpoints.clear();
    imageCount = 0;
    Random random = new Random(seed);
    for (int i = 0; i < STEPS && !isFinished(); i++) {
      step(random);
      TaskState task = task();
      if (task != null && task.checkpoint() != null) {
        assertThat(task.checkpoint().stdout()).as("%s", task).isLessThanOrEqualTo(outputBytes);
      }
    }
  }

  private boolean isFinished() {
    return task() != null && task().phase() == TaskState.Phase.ENDED;
  }

  private void step(Random random) {
    int choice = random.nextInt(12);
    if (choice < 3 && !inFlightCheckpoints.isEmpty()) {
      deliver(inFlightCheckpoints.remove(random.nextInt(inFlightCheckpoints.size())));
    } else if (choice == 3) {
      home.restart();
    } else if (choice == 4 && task() != null && task().checkpoint() != null) {
      Blob blob = task().checkpoint().blob();
      home.run(new BooksCommand.ImageDamaged(id(jobNumber), blob, "a bit has flipped"));
    } else if (choice == 5 && task() != null && task().lapsed()) {
      reportState(HomeMachineFixture.leftHost(writeAndCheckpoint(random.nextInt(50))));
    } else if (task() == null || !task().isPlaced()) {
      home.advance(HomeMachineFixture.LEASE_MILLIS);
      startOn(random.nextBoolean() ? BETA : GAMMA);
    } else {
      stepRunningTask(random);
    }
  }

  private void stepRunningTask(Random random) {
    switch (random.nextInt(8)) {
      case 0 -> expireLease();
      case 1 -> reportState(new GuestState.Refused(RefusalCode.NO_IMAGE, "wrong bytes"));
      case 2 -> reportState(new GuestState.Refused(RefusalCode.STOPPED, "it stops"));
      case 3 -> {
        OutputEnds ends = new OutputEnds(outputBytes, 0);
        reportState(new GuestState.Ended(new Exit(1, null, null), ends, 1, 2));
      }
      case 4 -> {
        Image image = writeAndCheckpoint(random.nextInt(50));
        inFlightCheckpoints.add(new InFlightCheckpoint(task().incarnation(), image));
        reportState(HomeMachineFixture.leftHost(image));
      }
      case 5 -> {
        HostId target = host().equals(BETA) ? GAMMA : BETA;
        int previousIncarnation = task().incarnation();
        Image image = writeAndCheckpoint(random.nextInt(50));
        inFlightCheckpoints.add(new InFlightCheckpoint(previousIncarnation, image));
        reportState(HomeMachineFixture.moveRequested(task().move() + 1, target, image));
        if (task().incarnation() > previousIncarnation) {
          truncateOutput();
        }
      }
      default -> reportCheckpoint(random.nextInt(50));
    }
  }
}
