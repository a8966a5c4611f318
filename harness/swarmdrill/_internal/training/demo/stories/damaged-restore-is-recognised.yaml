story:
  en: >-
    Somebody has removed the stack, and you restore all three managers from their backups. One thing goes wrong on the
    way. Before Docker starts, the procedure checks that each state directory exists, and swarmdrill compares its files
    with those that were backed up.
  ja: >-
    誰かがスタックを削除したので、マネージャ3台すべてをバックアップからリストアします。その途中で問題が1つ起きます。Dockerを起動する前に、手順はステートディレクトリの存在を確認し、swarmdrillはそのファイルをバックアップ時のものと比較します。
questions:
  - case: stopped half-way
    before: "^inject the damage$"
    ask:
      en: On manager2, the copy will stop part-way. Which check will notice?
      ja: manager2では、コピーが途中で止まります。どちらの確認が気付くでしょうか。
    choices:
      - {en: Only the comparison of the files., ja: ファイルの比較だけ。, if: held}
      - {en: Both checks., ja: どちらも気付く。}
      - {en: "Neither, so Docker will start.", ja: どちらも気付かず、Dockerが起動する。}
    verdict: &classified "each copy is classified correctly: {kind}"
    why:
      en: The directory exists as soon as the copy begins. Check the copy's exit status, and compare the files.
      ja: ディレクトリはコピーが始まった時点で存在します。コピーの終了ステータスを確認し、ファイルを比較してください。
  - case: old directory kept
    before: "^inject the damage$"
    ask:
      en: The restore will skip manager2, which keeps its current state. What will the checks report for it?
      ja: リストアはmanager2を飛ばし、manager2は現在の状態のままになります。確認の結果はどうなるでしょうか。
    choices:
      - {en: Its directory is missing., ja: ディレクトリがないと報告される。}
      - {en: "Nothing, because its state is valid.", ja: 状態は正常なので、何も報告されない。}
      - {en: "Its directory exists, but differs from the backup.", ja: ディレクトリはあるが、バックアップと違うと報告される。, if: held}
    verdict: *classified
    why:
      en: A skipped manager looks healthy. If it started, its newer log could win the election and undo the restore.
      ja: 飛ばされたマネージャは正常に見えます。そのまま起動すると、その新しいログが選挙に勝ち、リストアを取り消すことがあります。
  - case: corrupt file
    before: "^inject the damage$"
    ask:
      en: One byte in manager2's backup will change while it is stored. What will reveal that before Docker starts?
      ja: 保管中に、manager2のバックアップの1バイトが変わります。Dockerの起動前にそれが分かるのは何でしょうか。
    choices:
      - {en: "`cp` will report an error.", ja: "`cp`がエラーを報告する。"}
      - {en: A checksum that was recorded when the backup was taken., ja: バックアップ時に記録したチェックサム。, if: held}
      - {en: "The file sizes in `ls -l`.", ja: "`ls -l`に出るファイルサイズ。"}
    verdict: *classified
    why:
      en: "`cp` copies a damaged file faithfully, and its size is unchanged. Store checksums with every backup."
      ja: "`cp`は壊れたファイルもそのままコピーし、サイズも変わりません。バックアップには必ずチェックサムを添えてください。"
  - case: backups swapped
    before: "^inject the damage$"
    ask:
      en: manager2 and manager3 will get each other's backups, taken at the same time. Can the two be told apart?
      ja: manager2とmanager3に、同時に取った互いのバックアップが渡ります。この2つは見分けられるでしょうか。
    choices:
      - {en: No. All managers store the same files., ja: いいえ。どのマネージャも同じファイルを持つ。}
      - {en: Yes. Each has its own certificate., ja: はい。それぞれが自分の証明書を持つ。, if: held}
      - {en: Yes. Each stores only its own services., ja: はい。それぞれが自分のサービスだけを保存する。}
    verdict: *classified
    why:
      en: All managers store the same services, but a backup also holds the node's identity. Put the host name in its file name.
      ja: どのマネージャも同じサービスを保存しますが、バックアップにはノードの識別情報も入っています。ファイル名にホスト名を入れてください。
lesson:
  en: >-
    A state directory that exists may still be incomplete, stale, corrupt or another manager's. Store checksums with
    each backup, and compare the restored files on every manager before you start Docker.
  ja: >-
    状態ディレクトリが存在しても、不完全だったり、古かったり、壊れていたり、別のマネージャのものだったりします。バックアップと一緒にチェックサムを保存し、Dockerを起動する前に全マネージャでファイルを照合してください。
