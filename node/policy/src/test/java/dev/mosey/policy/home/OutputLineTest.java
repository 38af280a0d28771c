package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.id;
import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.GAMMA;
import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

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
class OutputLineTest {
  private static final int STEPS = 80;

  private HomeMachineFixture home = new HomeMachineFixture();
  private long number = home.submit(HomeSamples.job().retries(3).spec());

  /** The length of the output stored on the home. */
  private long output;

  private final List<Coming> coming = new ArrayList<>();
  private int packed;

  private record Coming(int incarnation, Image image) {}

  private TaskState element() {
    return home.element(number, 0);
  }

  private void begins(HostId host) {
    int before = element() == null ? 0 : element().incarnation();
    home.place(number, host, 0);
    if (element() != null && element().isPlaced() && element().incarnation() > before) {
      cut();
    }
  }

  /**
   * Truncates the output to the offset of the task's image, as every attempt does when it starts.
   */
  private void cut() {
    Image from = element().image();
    long offset = from == null ? 0 : from.stdout();
    assertThat(offset)
        .as("%s resumes beyond the end of the output", element())
        .isLessThanOrEqualTo(output);
    output = offset;
  }

  /**
   * Writes output and takes a checkpoint. The output gate ensures that the home has all earlier
   * output.
   */
  private Image packs(int bytes) {
    output += bytes;
    packed++;
    Blob blob = new Blob("%064x".formatted(packed), 100);
    return new Image(blob, "directory/1", element().host().node(), output, 0, packed);
  }

  private void saves(int bytes) {
    Image image = packs(bytes);
    home.report(host(), guest(number, element().incarnation(), running(image)));
    coming.add(new Coming(element().incarnation(), image));
  }

  private static GuestState running(Image image) {
    return new GuestState.Running(1, image);
  }

  private HostId host() {
    return element().host();
  }

  private void arrives(Coming one) {
    Image kept =
        new Image(
            one.image.blob(),
            one.image.format(),
            HOME,
            one.image.stdout(),
            one.image.stderr(),
            one.image.takenAtMillis());
    home.run(new BooksCommand.ImageKept(id(number), one.incarnation, kept));
  }

  private void says(GuestState state) {
    home.report(host(), guest(number, element().incarnation(), state));
  }

  private void isLost() {
    home.millis += 2 * HomeMachineFixture.LEASE;
    home.run(new BooksCommand.Tick());
  }

  /**
   * Resuming from such a checkpoint would leave a gap in the output, so the exit could never be
   * recorded.
   */
  @Test
  void aCheckpointThatArrivesAfterItWasSentBackToTheBeginningIsOfNoUse() {
    begins(BETA);
    saves(243);
    says(new GuestState.Refused(RefusalCode.NO_IMAGE, "wrong bytes"));
    arrives(coming.getFirst());
    begins(GAMMA);
    output += 39;
    isLost();
    begins(BETA);
  }

  @Test
  void aCheckpointOfALineThatWasGivenUpIsOfNoUseAlsoWhenTheOutputHasGrownBeyondIt() {
    begins(BETA);
    saves(32);
    says(new GuestState.Refused(RefusalCode.NO_IMAGE, "wrong bytes"));
    begins(GAMMA);
    says(HomeMachineFixture.left(packs(120)));
    arrives(coming.getFirst());
    assertThat(element().checkpoint()).isNull();
    assertThat(element().image().stdout()).isEqualTo(120);
  }

  @Test
  void whatHasSavedAndThenCannotGoOnGoesOnFromWhatItSaved() {
    begins(BETA);
    saves(100);
    arrives(coming.getFirst());
    says(new GuestState.Refused(RefusalCode.NO_IMAGE, "the next one has wrong bytes"));
    begins(GAMMA);
    assertThat(element().image().stdout()).isEqualTo(100);
  }

  @Test
  void aCheckpointThatArrivesAfterTheLeaseHasLapsedIsGoneOnFrom() {
    begins(BETA);
    saves(100);
    isLost();
    arrives(coming.getFirst());
    begins(GAMMA);
    assertThat(element().image().stdout()).isEqualTo(100);
  }

  @Property(seed = "1", tries = 2000)
  void noIncarnationGoesOnFromBeyondTheOutputWhateverHappens(@ForAll long seed) {
    home = new HomeMachineFixture();
    number = home.submit(HomeSamples.job().retries(3).spec());
    output = 0;
    coming.clear();
    packed = 0;
    Random random = new Random(seed);
    for (int i = 0; i < STEPS && !isOver(); i++) {
      step(random);
      TaskState now = element();
      if (now != null && now.checkpoint() != null) {
        assertThat(now.checkpoint().stdout()).as("%s", now).isLessThanOrEqualTo(output);
      }
    }
  }

  private boolean isOver() {
    return element() != null && element().phase() == TaskState.Phase.ENDED;
  }

  private void step(Random random) {
    int which = random.nextInt(12);
    if (which < 3 && !coming.isEmpty()) {
      arrives(coming.remove(random.nextInt(coming.size())));
    } else if (which == 3) {
      home.restart();
    } else if (which == 4 && element() != null && element().checkpoint() != null) {
      Blob blob = element().checkpoint().blob();
      home.run(new BooksCommand.ImageDamaged(id(number), blob, "a bit has flipped"));
    } else if (which == 5 && element() != null && element().lapsed()) {
      says(HomeMachineFixture.left(packs(random.nextInt(50))));
    } else if (element() == null || !element().isPlaced()) {
      home.millis += HomeMachineFixture.LEASE;
      begins(random.nextBoolean() ? BETA : GAMMA);
    } else {
      runs(random);
    }
  }

  private void runs(Random random) {
    switch (random.nextInt(8)) {
      case 0 -> isLost();
      case 1 -> says(new GuestState.Refused(RefusalCode.NO_IMAGE, "wrong bytes"));
      case 2 -> says(new GuestState.Refused(RefusalCode.STOPPED, "it stops"));
      case 3 -> {
        OutputEnds ends = new OutputEnds(output, 0);
        says(new GuestState.Ended(new Exit(1, null, null), ends, 1, 2));
      }
      case 4 -> {
        Image image = packs(random.nextInt(50));
        coming.add(new Coming(element().incarnation(), image));
        says(HomeMachineFixture.left(image));
      }
      case 5 -> {
        HostId to = host().equals(BETA) ? GAMMA : BETA;
        int before = element().incarnation();
        Image image = packs(random.nextInt(50));
        coming.add(new Coming(before, image));
        says(HomeMachineFixture.asks(element().move() + 1, to, image));
        if (element().incarnation() > before) {
          cut();
        }
      }
      default -> saves(random.nextInt(50));
    }
  }
}
