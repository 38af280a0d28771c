package dev.mosey.node.handover.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.handover.Transfer;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class TransfersTest {
  @Test
  void jobIsSubmittedOnlyWhenItsClientRepeatsTheRequest() {
    List<Runnable> background = new ArrayList<>();
    List<String> submitted = new ArrayList<>();
    Transfers transfers = new Transfers(background::add);
    ApiRequest request = ApiRequest.post("/jobs").withUser("ann");
    Transfers.Work upload =
        transfer -> {
          transfer.begin("copying");
          transfer.setBytes(3, 4);
          return () -> {
            submitted.add("job");
            return CompletableFuture.completedFuture(ApiResponse.created(List.of()));
          };
        };

    ApiResponse accepted = transfers.start(request, NodeName.of("server"), upload).join();
    assertThat(accepted.status()).isEqualTo(202);
    String id = Json.parse(accepted.body(), Transfer.View.class).transfer();
    background.forEach(Runnable::run);
    assertThat(
            new String(Json.bytes(transfers.progress(request, id).join()), StandardCharsets.UTF_8))
        .contains("\"finished\":true", "\"step\":\"copying\"")
        .contains("\"done_bytes\":3", "\"total_bytes\":4");
    assertThatThrownBy(() -> transfers.progress(request.withUser("bob"), id))
        .isInstanceOfSatisfying(
            ApiException.class, error -> assertThat(error.problem().status()).isEqualTo(404));
    assertThat(submitted).isEmpty();

    ApiRequest repeated = request.withParameter(Transfers.PARAMETER, id);
    assertThat(transfers.resume(repeated.withUser("bob"))).isEmpty();
    assertThat(transfers.resume(repeated).orElseThrow().join().status()).isEqualTo(201);
    assertThat(submitted).containsExactly("job");
  }
}
