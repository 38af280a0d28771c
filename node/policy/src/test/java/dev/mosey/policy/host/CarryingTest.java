package dev.mosey.policy.host;

import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.GAMMA;
import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.HomeSamples;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.TakeImage;
import dev.mosey.protocol.wire.WireMessage;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests which image is pre-copied before a task is paused, and the order of the later migration
 * steps.
 */
class CarryingTest {
  private static final ProcessId ID = new ProcessId(HOME, 1, ProcessId.SINGLE);

  private final HostMachine guests =
      new HostMachine(BETA, GuestsSettings.USUAL, SafetyRules.SAFE, List.of(), List.of());
  private List<HostEffect> effects = List.of();
  private long millis = 1_000_000;
  private long orders;

  private long epochMillis() {
    return millis + 1_000_000_000;
  }

  private void handle(HostInput input) {
    effects = guests.handle(input, new ClockReading(epochMillis(), millis));
  }

  private void order(Order order) {
    BooksId books = new BooksId(HOME, "store", 1, 1);
    JobSpec spec = HomeSamples.job().move(MoveMode.LIVE).spec();
    handle(
        new HostInput.OrdersIn(
            new Orders(books, ++orders, BETA, 1, List.of(order), Map.of(1L, spec))));
  }

  private boolean has(Class<? extends HostEffect> type) {
    return effects.stream().anyMatch(type::isInstance);
  }

  private <T extends WireMessage> T sent(Class<T> type) {
    return effects.stream()
        .filter(HostEffect.Send.class::isInstance)
        .map(effect -> ((HostEffect.Send) effect).message())
        .filter(type::isInstance)
        .map(type::cast)
        .findFirst()
        .orElse(null);
  }

  private GuestState state() {
    return guests.reported(HOME).getFirst().state();
  }

  private static Image packed(int name, long takenAtMillis) {
    Blob blob = HomeSamples.image(name, BETA.node()).blob();
    return new Image(blob, "java/1", BETA.node(), 0, 0, takenAtMillis);
  }

  private void isToMove() {
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
  }

  private void taken() {
    handle(new HostInput.ImageTakenIn(new ImageTaken(ID, 1, 1, GAMMA, null)));
  }

  @BeforeEach
  void runs() {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(2, 0), 2), HostInput.Mode.OPEN));
    handle(new HostInput.ReportDue(HOME));
    order(new Order.Start(ID, 1, null, 0, 10_000, null));
    handle(new HostInput.BodyStarted(ID, 1, epochMillis()));
  }

  @Test
  void theTargetHearsWhatWasPackedLast() {
    Image recent = packed(1, epochMillis());
    handle(new HostInput.BodyCheckpointed(ID, 1, recent));
    isToMove();
    assertThat(sent(Offer.class).base()).isEqualTo(recent.blob());
    assertThat(has(HostEffect.SaveBody.class)).isFalse();
  }

  @Test
  void whatWasPackedLongAgoIsPackedAnewBeforeItIsOffered() {
    handle(new HostInput.BodyCheckpointed(ID, 1, packed(1, 1)));
    isToMove();
    assertThat(has(HostEffect.SaveBody.class)).isTrue();
    assertThat(sent(Offer.class)).isNull();
    Image fresh = packed(2, epochMillis());
    handle(new HostInput.BodyCheckpointed(ID, 1, fresh));
    assertThat(sent(Offer.class).base()).isEqualTo(fresh.blob());
  }

  @Test
  void whatBuildsOnAnImageOfLongAgoIsNoneToBuildOn() {
    Image last = packed(1, epochMillis());
    String format = Image.building(last.format(), 1);
    handle(
        new HostInput.BodyCheckpointed(
            ID, 1, new Image(last.blob(), format, last.at(), 0, 0, last.takenAtMillis())));
    isToMove();
    assertThat(has(HostEffect.SaveBody.class)).isTrue();
  }

  @Test
  void whoDoesNotPackItselfIsOfferedAllTheSame() {
    millis += GuestsSettings.USUAL.reportMillis();
    isToMove();
    assertThat(has(HostEffect.SaveBody.class)).isTrue();
    handle(new HostInput.Tick());
    assertThat(sent(Offer.class)).as("the checkpoint may still complete").isNull();
    millis += GuestsSettings.USUAL.offerMillis();
    handle(new HostInput.Tick());
    assertThat(sent(Offer.class).base()).isNull();
  }

  @Test
  void whoCannotPackItselfNowIsOfferedAtOnceAndAgain() {
    isToMove();
    assertThat(sent(Offer.class)).isNull();
    handle(new HostInput.BodyPauseFailed(ID, 1, "its home takes no output now"));
    assertThat(sent(Offer.class).base()).isNull();
    handle(new HostInput.Tick());
    assertThat(sent(Offer.class)).as("the message may be lost").isNotNull();
  }

  @Test
  void theTargetTakesTheImageWhileItIsMadeDurableAndTheHomeIsAskedOnlyAfterThat() {
    handle(new HostInput.BodyCheckpointed(ID, 1, packed(1, epochMillis())));
    isToMove();
    handle(new HostInput.OfferAnswerIn(new OfferAnswer(ID, 1, 1, GAMMA, null)));
    Image image = packed(2, epochMillis());
    handle(new HostInput.BodyPacked(ID, 1, image));
    assertThat(sent(TakeImage.class).image()).isEqualTo(image);
    taken();
    assertThat(state()).isInstanceOf(GuestState.Running.class);
    handle(new HostInput.BodyPaused(ID, 1, image, OutputEnds.NONE, 7));
    assertThat(sent(TakeImage.class).image()).as("the request is resent").isEqualTo(image);
    assertThat(state()).isInstanceOf(GuestState.Running.class);
    taken();
    assertThat(state()).isInstanceOf(GuestState.AsksToMove.class);
  }
}
