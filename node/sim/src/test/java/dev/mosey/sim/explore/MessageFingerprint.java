package dev.mosey.sim.explore;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.TakeImage;
import dev.mosey.protocol.wire.WitnessReply;
import dev.mosey.protocol.wire.WitnessRequest;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/** Adds migration and witness messages to a {@link StateFingerprint}. */
record MessageFingerprint(
    LongConsumer numberSink,
    BiConsumer<ProcessId, Integer> incarnationSink,
    Consumer<Image> imageSink) {

  void add(Object message) {
    switch (message) {
      case Offer offer -> addMigration(11, offer.id(), offer.incarnation(), offer.move());
      case OfferAnswer response -> {
        addMigration(12, response.id(), response.incarnation(), response.move());
        numberSink.accept(response.target().session());
        numberSink.accept((response.declined() == null ? 0 : 1) + (response.direct() ? 2 : 0));
      }
      case TakeImage takeImage -> {
        addMigration(13, takeImage.id(), takeImage.incarnation(), takeImage.move());
        imageSink.accept(takeImage.image());
      }
      case ImageTaken imageTaken -> {
        addMigration(14, imageTaken.id(), imageTaken.incarnation(), imageTaken.move());
        numberSink.accept(imageTaken.target().session());
        numberSink.accept(imageTaken.failed() == null ? 0 : 1);
      }
      case OfferWithdrawn withdrawal ->
          addMigration(15, withdrawal.id(), withdrawal.incarnation(), withdrawal.move());
      case WitnessRequest request -> {
        numberSink.accept(request.from().session());
        numberSink.accept(request.host().hashCode());
        numberSink.accept(request.sentMillis());
      }
      case WitnessReply reply -> {
        add(reply.request());
        numberSink.accept(reply.sinceExtensionMillis());
      }
      case Object other -> throw new IllegalStateException("unexpected message: " + other);
    }
  }

  private void addMigration(int kind, ProcessId id, int incarnation, int migrationNumber) {
    numberSink.accept(kind);
    incarnationSink.accept(id, incarnation);
    numberSink.accept(migrationNumber);
  }
}
