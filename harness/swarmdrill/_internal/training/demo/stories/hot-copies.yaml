story:
  en: >-
    You cannot afford to stop Docker, so you copy each manager's state directory while it runs: a hot copy. Meanwhile a
    client keeps creating configs. You take three such copies, and restore each in turn.
  ja: >-
    Dockerを停止する余裕がないため、動かしたまま各マネージャのステートディレクトリをコピーします。これがホットコピーです。その間も、クライアントはコンフィグを作り続けます。コピーを3回取り、順にリストアします。
questions:
  - before: "^copy every state directory"
    ask:
      en: The files will change while they are copied. Which of the three copies will restore every config that existed when it began?
      ja: コピーの最中にもファイルは変化します。3つのコピーのうち、開始時点のコンフィグをすべて戻せるのはどれでしょうか。
    choices:
      - {en: All three., ja: 3つすべて。, if: held}
      - {en: Not all. At least one will be unusable or lack some., ja: すべてではない。少なくとも1つは使えないか、一部が欠ける。, if: refuted}
    verdict: every hot copy restores all writes acknowledged before the copy began
    why:
      en: >-
        The log normally grows only at its end, so a copy has the earlier entries. That is no guarantee: Docker may
        replace files during the copy, which is why a cold backup stops it.
      ja: ログは通常、末尾に伸びるだけなので、コピーにはそれ以前のエントリが入ります。ただし保証はありません。コピー中にDockerがファイルを置き換えることがあり、そのためコールドバックアップではDockerを停止します。
  - before: "^copy every state directory"
    ask:
      en: Months later, how could you tell from the files alone that Docker was running during the copy?
      ja: 数か月後、コピー中にDockerが動いていたことを、ファイルだけから見分けられるでしょうか。
    choices:
      - {en: You could not., ja: 見分けられない。}
      - {en: The log's checksums are always wrong., ja: ログのチェックサムが必ず合わない。}
      - {en: The copy has a file that only a running Docker keeps., ja: 動作中のDockerだけが持つファイルが入っている。, if: held}
    verdict: every hot copy is recognised as hot
    why:
      en: A running manager prepares its next log file as `0.tmp`, and removes it when it stops. `swarmdrill inspect` looks for it.
      ja: 動作中のマネージャは次のログファイルを`0.tmp`として用意し、停止時に削除します。`swarmdrill inspect`はこれを探します。
lesson:
  en: >-
    A hot copy often restores, but nothing guarantees that the next one will. Stop Docker on the manager that you
    copy. If you cannot, test every copy with `swarmdrill verify`.
  ja: >-
    ホットコピーは多くの場合リストアできますが、次もできる保証はありません。コピーするマネージャではDockerを停止してください。停止できない場合は、すべてのコピーを`swarmdrill verify`でテストしてください。
