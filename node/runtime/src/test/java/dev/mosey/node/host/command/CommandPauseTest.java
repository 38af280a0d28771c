package dev.mosey.node.host.command;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class CommandPauseTest {
  private final CommandPause pause = new CommandPause();

  @Test
  void answeredFreezeLastsUntilResume() {
    pause.beginFreeze(3);
    assertThat(pause.answer()).isEqualTo(3);
    assertThat(pause.isPending()).isFalse();
    pause.cancel();
    assertThat(pause.keepsFrozen()).isTrue();
    pause.endFreeze();
    assertThat(pause.keepsFrozen()).isFalse();
  }

  @Test
  void cancellingUnansweredFreezeThaws() {
    pause.beginFreeze(3);
    pause.cancel();
    assertThat(pause.isPending()).isFalse();
    assertThat(pause.keepsFrozen()).isFalse();
  }

  @Test
  void cancelledSaveIsExpectedUntilItFails() {
    pause.beginSave(3);
    assertThat(pause.expectsSave()).isFalse();
    pause.onSaveRequested();
    pause.cancel();
    assertThat(pause.expectsSave()).isTrue();
    assertThat(pause.answer()).isEqualTo(CommandPause.NO_PAUSE);
    assertThat(pause.expectsSave()).isFalse();
  }

  @Test
  void requestOutlivesEndOfSave() {
    pause.beginSave(3);
    pause.onSaveRequested();
    pause.endSave();
    assertThat(pause.expectsSave()).isFalse();
    assertThat(pause.answer()).isEqualTo(3);
    assertThat(pause.isPending()).isFalse();
  }

  @Test
  void newPauseTakesOverCancelledSave() {
    pause.beginSave(3);
    pause.onSaveRequested();
    pause.cancel();
    pause.beginSave(4);
    assertThat(pause.expectsSave()).isTrue();
    assertThat(pause.answer()).isEqualTo(4);
  }
}
