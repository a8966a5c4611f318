// Shows one scene at a time, and where it is on the timeline. Without a script the scenes are a list of sentences.
const scenes = [...document.querySelectorAll("#scenes li")];
const [slider, caption, stage, play] = ["slider", "caption", "stage", "play"].map((id) => document.getElementById(id));
const cursor = document.querySelector(".c-cursor");
let timer = null;

function show(number) {
  slider.value = number;
  const scene = scenes[slider.valueAsNumber];
  stage.replaceChildren(scene.querySelector("template").content.cloneNode(true));
  caption.textContent = scene.textContent;
  slider.setAttribute("aria-valuetext", scene.textContent);
  cursor.setAttribute("transform", `translate(${scene.dataset.left})`);
  if (slider.value === slider.max) plays(false);
}

function plays(does) {
  clearInterval(timer);
  timer = does ? setInterval(() => show(slider.valueAsNumber + 1), 1500) : null;
  play.setAttribute("aria-pressed", does);
}

for (const button of document.querySelectorAll("[data-by], [data-to]")) {
  button.addEventListener("click", () => {
    plays(false);
    show(button.dataset.to ?? slider.valueAsNumber + Number(button.dataset.by));
  });
}
slider.addEventListener("input", () => show(slider.valueAsNumber));
play.addEventListener("click", () => plays(timer === null));
cursor.removeAttribute("visibility");
document.getElementById("scrubber").hidden = false;
show(0);
